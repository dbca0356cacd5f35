apiVersion: v2
name: troupe
description: A cluster of Troupe, a drop-in replacement for etcd
type: application
version: 0.7.0
appVersion: 0.7.0
kubeVersion: ">=1.28.0-0"
