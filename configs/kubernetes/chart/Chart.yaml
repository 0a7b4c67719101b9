apiVersion: v2
name: galelb
description: GaleLB on three or five nodes of a cluster, for its Services of type LoadBalancer
version: 0.3.0
