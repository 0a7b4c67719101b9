apiVersion: v2
name: galelb
description: GaleLB on three or five nodes of a cluster, for its Services of type LoadBalancer
type: application
version: 0.6.0
appVersion: "0.6.0"
