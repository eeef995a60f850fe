# Three nodes, whose data directories are initialised from the `norikv` secret. See ../operate/containers.md for the commands.
apiVersion: v1
kind: Service
metadata:
  name: norikv-clients
spec:
  selector: { app: norikv }
  ports:
    - { name: clients, port: 7000, protocol: TCP }
---
apiVersion: v1
kind: Service
metadata:
  name: norikv
spec:
  clusterIP: None
  # The nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: { app: norikv }
  ports:
    - { name: clients, port: 7000, protocol: TCP }
    - { name: peers, port: 7000, protocol: UDP }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: norikv
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: norikv } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: norikv
spec:
  serviceName: norikv
  replicas: 3
  podManagementPolicy: Parallel
  # A rolling update would stop a pod while others are down. Restart each pod when `cluster may-stop` allows it.
  updateStrategy: { type: OnDelete }
  selector: { matchLabels: { app: norikv } }
  template:
    metadata:
      labels: { app: norikv }
    spec:
      terminationGracePeriodSeconds: 30
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10000
        runAsGroup: 10000
        fsGroup: 10000
        # Otherwise each mount makes the node's key and data accessible to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: { type: RuntimeDefault }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: norikv } }
      initContainers:
        # Extracts an initial member's data directory from the secret. norikv.toml is written last, to mark it as complete.
        - name: folder
          image: &image registry.example/norikv:0.2.0
          command: ["sh", "-ec"]
          args:
            - |
              cd /var/lib/norikv
              if test -e norikv.toml || test -e "/invitations/$POD"; then exit; fi
              node=node-$((${POD##*-} + 1))
              if ! tar --list --file /nodes/nodes.tar | grep --quiet "^$node/"; then
                echo "$POD is not an initial member: add an invitation named $POD to the norikv-invitations secret" >&2
                exit 1
              fi
              tar --extract --no-same-owner --file /nodes/nodes.tar --strip-components 1 --exclude norikv.toml "$node"
              # An empty volume may have replaced a lost one, so the node may only rejoin until an operator removes this file.
              touch store.created
              tar --extract --no-same-owner --file /nodes/nodes.tar --strip-components 1 "$node/norikv.toml"
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
          resources: &resources
            requests: { cpu: "1", memory: 2Gi }
            # No CPU limit: a throttled leader misses its heartbeats.
            limits: { memory: 2Gi }
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: data, mountPath: /var/lib/norikv }
            - { name: nodes, mountPath: /nodes, readOnly: true }
            - { name: invitations, mountPath: /invitations, readOnly: true }
      containers:
        - name: norikv
          image: *image
          command: ["sh", "-ec"]
          args:
            - |
              if test -e /var/lib/norikv/norikv.toml; then
                exec norikv start --config /var/lib/norikv/norikv.toml
              fi
              own=$POD.norikv.$NAMESPACE.svc:7000
              exec norikv start --join "/invitations/$POD" --data-dir /var/lib/norikv \
                --http 0.0.0.0:7000 --quic 0.0.0.0:7000 --advertise-http "$own" --advertise-quic "$own"
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
          resources: *resources
          securityContext: *restricted
          ports:
            - { containerPort: 7000, protocol: TCP }
            - { containerPort: 7000, protocol: UDP }
          # A node responds only after it has replayed its log.
          startupProbe:
            httpGet: { path: /livez, port: 7000 }
            periodSeconds: 5
            failureThreshold: 720
          readinessProbe:
            httpGet: { path: /readyz, port: 7000 }
            periodSeconds: 5
          livenessProbe:
            httpGet: { path: /livez, port: 7000 }
            timeoutSeconds: 5
            failureThreshold: 10
          lifecycle:
            # Gives clients time to stop sending requests here.
            preStop: { sleep: { seconds: 3 } }
          volumeMounts:
            - { name: data, mountPath: /var/lib/norikv }
            - { name: invitations, mountPath: /invitations, readOnly: true }
      volumes:
        - name: nodes
          secret: { secretName: norikv }
        - name: invitations
          secret: { secretName: norikv-invitations, optional: true }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec:
        accessModes: ["ReadWriteOnce"]
        resources: { requests: { storage: 20Gi } }
