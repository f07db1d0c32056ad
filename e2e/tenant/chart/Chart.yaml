apiVersion: v2
name: tenant
description: A three-member etcd cluster on local volumes, without a PodDisruptionBudget.
version: 1.0.0
