# Two Batons, of which one is the controller and the other one takes over if it fails. Before you apply this file:
#
# - put the image into a registry of yours, and name it below
# - adapt the ConfigMap: the addresses of ZooKeeper, and one listener for each listener name that the brokers publish
#
# The settings of a secured cluster are the same as on any other host. Mount the key stores and the JAAS file from a Secret.
apiVersion: v1
kind: ConfigMap
metadata:
  name: baton
data:
  baton.properties: |
    zookeeper.connect=zookeeper:2181
    # 2000000 for baton-0, 2000001 for baton-1.
    node.id=200000${env:BATON_INDEX}
    listeners=PLAINTEXT://0.0.0.0:9290
    # Brokers in any namespace find this name. For brokers outside of Kubernetes, publish an address that they reach.
    advertised.listeners=PLAINTEXT://${env:BATON_POD}.${env:BATON_SERVICE}.${env:BATON_NAMESPACE}.svc:9290
    controller.mode=observe
    instance.name=${env:BATON_POD}
    admin.listener=0.0.0.0:9190
    admin.socket=/run/baton/admin.sock
    journal.dir=/var/lib/baton/journal
    backup.dir=/var/lib/baton/backup
    config.providers=env
    config.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider
---
apiVersion: v1
kind: Service
metadata:
  name: baton
  labels: {app: baton}
spec:
  clusterIP: None
  # Brokers have to reach a Baton before it is ready.
  publishNotReadyAddresses: true
  selector: {app: baton}
  ports:
    - {name: kafka, port: 9290}
    - {name: metrics, port: 9190}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: baton
spec:
  maxUnavailable: 1
  # A Baton that is not ready, for example during a migration to KRaft, does not keep its node from being drained.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels: {app: baton}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: baton
spec:
  replicas: 2
  # Otherwise, the second Baton would not start while the first one is not ready.
  podManagementPolicy: Parallel
  # A rollout goes on only when a new Baton has stayed ready for this long.
  minReadySeconds: 60
  serviceName: baton
  selector:
    matchLabels: {app: baton}
  template:
    metadata:
      labels: {app: baton}
    spec:
      # Time to hand the controller role over to the other Baton.
      terminationGracePeriodSeconds: 60
      automountServiceAccountToken: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: baton}
      containers:
        - name: baton
          image: baton:latest
          env:
            - name: BATON_POD
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # The same as serviceName, which a pod cannot look up. With kustomize's namePrefix or nameSuffix, see docs/kubernetes.md.
            - name: BATON_SERVICE
              value: baton
            - name: BATON_NAMESPACE
              valueFrom:
                fieldRef: {fieldPath: metadata.namespace}
            # This label exists since Kubernetes 1.28.
            - name: BATON_INDEX
              valueFrom:
                fieldRef: {fieldPath: "metadata.labels['apps.kubernetes.io/pod-index']"}
          ports:
            - {name: kafka, containerPort: 9290}
            - {name: metrics, containerPort: 9190}
          # Both probes also work if admin.listener uses TLS.
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            # A new pod has a new address, but DNS and the brokers' Java each keep the old one for 30 s. The other Baton must not stop and
            # hand over before that. minReadySeconds is not enough: drains ignore it, and so do rollouts of older releases with Parallel.
            initialDelaySeconds: 60
            timeoutSeconds: 5
          resources:
            requests: {cpu: 500m, memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: config, mountPath: /etc/baton}
            - {name: run, mountPath: /run/baton}
            - {name: journal, mountPath: /var/lib/baton}
      volumes:
        - name: config
          configMap: {name: baton}
        - name: run
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: journal
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 1Gi}
