apiVersion: v2
name: pvecm-operator
description: Manages Proxmox VE clusters through custom resources
type: application
version: 0.4.0
appVersion: 0.4.0
kubeVersion: ">=1.33.0-0"
