# A patch of kubeadm's static pod for etcd. See docs/operate/kubeadm.md.
spec:
  containers:
    - name: etcd
      image: troupe:0.7.0
      # These follow kubeadm's flags, and let the member survive kubeadm's rollback.
      args: [--data-dir=/var/lib/etcd/member/troupe, --auto-rejoin]
      securityContext:
        # Only root may read kubeadm's keys and /var/lib/etcd. As their owner, it needs no capability.
        runAsUser: 0
        runAsGroup: 0
        allowPrivilegeEscalation: false
        readOnlyRootFilesystem: true
        capabilities: {drop: [ALL]}
