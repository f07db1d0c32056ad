apiVersion: clusterctl/v1alpha1
kind: Cluster
metadata: {name: fmt-live}
spec:
  kubernetes: {version: v1.37.3}
  provider: {local: {subnet: 10.89.221.0/24}}
  controlPlane: {replicas: 1}
  state: {ageRecipients: [age100mmdtuaepy0sc0zgw32rl498499x2h94k5wcs3vkp864as6nf6s85v58y]}
