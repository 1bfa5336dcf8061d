apiVersion: v2
name: parley
description: A chat server that you run yourself, as one node or a cluster
type: application
version: 0.2.0
appVersion: 0.2.0
# Pods are numbered from 1 and know their number, which is that of their node.
kubeVersion: ">=1.28.0-0"
