//! Faults that only a trial finds, and unusual settings that pass it.

use anyhow::Result;
use pvecm_e2e::{Lab, ha};

use crate::health::Step::{self, Call, Sh};
use crate::health::{Fault, SLOW, USUAL, say};

const CHECK: Step = Call(|lab| say(lab, &["check"]).map(drop));
const SAVE_KEY: Step = Sh("n1", "cp -p .ssh/id_rsa saved");
const RESTORE_KEY: Step = Sh("n1", "mv saved .ssh/id_rsa");
const RESTORE_SSHD: Step = Sh("n2", "rm /etc/ssh/sshd_config.d/0.conf; systemctl reload ssh");
const RESTART_PROXY: Step = Sh("n3", "systemctl restart pveproxy");

const FROM_N1: Fault =
    Fault { causes: &["LoginFails n1"], says: "from n1 to n2 and n3 fail", ..USUAL };
const TO_N2: Fault = Fault { causes: &["LoginFails n2"], says: "from n1 and n3 to n2", ..USUAL };
const PROXY_OF_N3: Fault = Fault { causes: &["ProxyFails n3"], says: "cannot reach n3", ..USUAL };

pub const SHELL_PRINTS: Fault = Fault {
    inject: &[Sh("n2", "sed -i '1i echo welcome' .bashrc"), CHECK],
    repair: &[Sh("n2", "sed -i 1d .bashrc")],
    ..TO_N2
};

/// The product has no check for any of these causes.
pub const UNFORESEEN: &[Fault] = &[
    SHELL_PRINTS,
    Fault {
        inject: &[SAVE_KEY, Sh("n1", "sed -i 2,5d .ssh/id_rsa"), CHECK],
        repair: &[RESTORE_KEY],
        ..FROM_N1
    },
    Fault {
        inject: &[SAVE_KEY, Sh("n1", "truncate -s -1 .ssh/id_rsa"), CHECK],
        repair: &[RESTORE_KEY],
        ..FROM_N1
    },
    Fault {
        inject: &[SAVE_KEY, Sh("n1", "chmod 644 .ssh/id_rsa"), CHECK],
        says: "bad permissions",
        repair: &[RESTORE_KEY],
        ..FROM_N1
    },
    Fault {
        inject: &[
            Sh("n1", "echo PubkeyAcceptedAlgorithms ssh-ed25519 > /etc/ssh/ssh_config.d/0.conf"),
            CHECK,
        ],
        repair: &[Sh("n1", "rm /etc/ssh/ssh_config.d/0.conf")],
        ..FROM_N1
    },
    Fault {
        inject: &[
            Sh(
                "n2",
                "echo DisableForwarding yes > /etc/ssh/sshd_config.d/0.conf; systemctl reload ssh",
            ),
            CHECK,
        ],
        repair: &[RESTORE_SSHD],
        ..TO_N2
    },
    Fault {
        inject: &[
            Sh(
                "n2",
                "echo Ciphers aes128-cbc > /etc/ssh/sshd_config.d/0.conf; systemctl reload ssh",
            ),
            CHECK,
        ],
        says: "no matching cipher",
        repair: &[RESTORE_SSHD],
        ..TO_N2
    },
    Fault {
        inject: &[Sh("n2", "chage --expiredate 1 root"), CHECK],
        says: "expired",
        repair: &[Sh("n2", "chage --expiredate -1 root")],
        ..TO_N2
    },
    Fault {
        inject: &[
            Sh(
                "n3",
                "cd /etc/pve/local; cp pve-ssl.pem pveproxy-ssl.pem; cp ../n1/pve-ssl.key pveproxy-ssl.key",
            ),
            RESTART_PROXY,
            CHECK,
        ],
        repair: &[Sh("n3", "rm /etc/pve/local/pveproxy-ssl.*"), RESTART_PROXY],
        ..PROXY_OF_N3
    },
    Fault {
        inject: &[
            Sh("n3", "echo LISTEN_IP=127.0.0.1 > /etc/default/pveproxy"),
            RESTART_PROXY,
            CHECK,
        ],
        repair: &[Sh("n3", "rm /etc/default/pveproxy"), RESTART_PROXY],
        ..PROXY_OF_N3
    },
    Fault {
        inject: &[Call(add_ha_guest), Sh("n2", "systemctl kill --signal=SIGSTOP pve-ha-lrm")],
        causes: &["HaStalled n2"],
        says: "HA does not work on n2",
        within: SLOW,
        repair: &[Sh("n2", "systemctl kill --signal=SIGCONT pve-ha-lrm")],
    },
];

fn add_ha_guest(lab: &Lab) -> Result<()> {
    ha::install(lab)?;
    ha::add_guest(&lab.host("n2")?, 100)
}

/// Each of these adds to the ones before it.
pub const UNUSUAL: &[&[Step]] = &[
    &[
        Sh(
            "n1 n2 n3",
            r"printf 'Port 22\nPort 2222\n' > /etc/ssh/sshd_config.d/1.conf; systemctl restart ssh",
        ),
        Sh("n1 n2 n3", "echo Port 2222 > /etc/ssh/ssh_config.d/1.conf"),
        Sh("n1 n2 n3", "echo Port 2222 > /etc/ssh/sshd_config.d/1.conf; systemctl restart ssh"),
    ],
    &[Sh(
        "n2",
        "cat .ssh/authorized_keys > .ssh/authorized_keys2; rm .ssh/authorized_keys; touch .ssh/authorized_keys",
    )],
    // A certificate for one day, from another authority.
    &[
        Sh(
            "n3",
            "cd /etc/pve/local; openssl req -x509 -new -key pve-ssl.key -days 1 -subj /CN=n3 -out pve-ssl.pem",
        ),
        Sh("n3", "systemctl reload pveproxy"),
    ],
];

/// corosync and /etc/pve work in all of these.
pub const HIDDEN: &[Fault] = &[
    Fault {
        inject: &[Sh("n1", "iptables -I INPUT -p tcp --dport 8006 -j DROP"), CHECK],
        causes: &["PortUnreachable n1"],
        says: "TCP port 8006 of n1 does not answer n2 and n3",
        repair: &[Sh("n1", "iptables -D INPUT -p tcp --dport 8006 -j DROP")],
        ..USUAL
    },
    Fault {
        inject: &[
            Sh("n1", "echo 'migration: secure,network=10.52.0.0/24' > /etc/pve/datacenter.cfg"),
            Sh("n2", "ip address add 10.52.0.22/24 dev net2"),
        ],
        causes: &["TransferAddress n2"],
        says: "n2 has 10.52.0.2 and 10.52.0.22 in the migration network",
        repair: &[Sh("n2", "ip address del 10.52.0.22/24 dev net2")],
        ..USUAL
    },
    Fault {
        inject: &[Sh(
            "n3",
            "ip address flush dev net0; ip address flush dev net1
                 ip address add 10.50.0.3/24 dev net1; ip address add 10.51.0.3/24 dev net0",
        )],
        causes: &["LinksCrossed n3"],
        says: "are on each other's cables",
        within: SLOW,
        repair: &[Sh(
            "n3",
            "ip address flush dev net0; ip address flush dev net1
                 ip address add 10.50.0.3/24 dev net0; ip address add 10.51.0.3/24 dev net1",
        )],
    },
];
