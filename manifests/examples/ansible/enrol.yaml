# Installs the agent on the hosts of the group `pve`, and enrols those that their server does not accept.
#
#   ansible-playbook --inventory inventory.ini enrol.yaml --extra-vars agent_package=./pvecm-agent.deb
#
# The machine that runs Ansible needs kubectl, the plugin, and the role pvecm-operator-enroller.
- name: Enrol the Proxmox VE hosts
  hosts: pve
  remote_user: root
  vars:
    pvecm_namespace: pve
    pvecm_host: "{{ ansible_facts['hostname'] | lower }}"
    # Further flags of `host enrol`, such as [--witness].
    pvecm_flags: []
  tasks:
    - name: Copy the agent's package
      ansible.builtin.copy:
        src: "{{ agent_package }}"
        dest: /var/cache/pvecm-agent.deb
        mode: "0644"
      register: copied

    # With --check, a step cannot be tried if the one before would have changed the host.
    - name: Install the agent
      when: not (ansible_check_mode and copied.changed)
      ansible.builtin.apt:
        deb: /var/cache/pvecm-agent.deb
        install_recommends: false

    - name: Check the enrolment
      ansible.builtin.command: pvecm-agent enrol --check
      when: not (ansible_check_mode and copied.changed)
      check_mode: false
      register: enrolment
      changed_when: ansible_check_mode and enrolment.rc != 0
      failed_when: not ansible_check_mode and enrolment.rc not in [0, 1]

    - name: Enrol the host
      when: not ansible_check_mode and enrolment.rc == 1
      block:
        # The token goes through a file, so that it is in no log and an error can be read.
        - name: Create a private directory for the credentials
          delegate_to: localhost
          ansible.builtin.tempfile:
            state: directory
          register: private

        - name: Issue the host's credentials
          delegate_to: localhost
          ansible.builtin.command:
            argv: "{{ issue + ['--output', private.path ~ '/host.yaml'] + pvecm_flags }}"
          vars:
            issue: [kubectl, pvecm, host, enrol, "{{ pvecm_host }}", --namespace, "{{ pvecm_namespace }}"]
          changed_when: true

        - name: Copy the credentials to the host
          ansible.builtin.copy:
            src: "{{ private.path }}/host.yaml"
            dest: /run/pvecm-enrol.yaml
            mode: "0600"
          diff: false

        - name: Start the agent with them
          ansible.builtin.command: pvecm-agent enrol /run/pvecm-enrol.yaml
          changed_when: true
      always:
        - name: Delete the credentials on the host
          ansible.builtin.file:
            path: /run/pvecm-enrol.yaml
            state: absent

        - name: Delete the credentials here
          delegate_to: localhost
          ansible.builtin.file:
            path: "{{ private.path }}"
            state: absent
          when: private.path is defined

    # This also fails for a host that still works for another namespace or another Kubernetes.
    - name: Wait until the agent is connected
      delegate_to: localhost
      ansible.builtin.command: >-
        kubectl wait pvehost {{ pvecm_host }} --namespace {{ pvecm_namespace }}
        --for=condition=Connected --timeout=90s
      changed_when: false
