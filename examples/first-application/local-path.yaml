# A claim that names no StorageClass gets a directory on its pod's node.
storageClass:
  defaultClass: true
