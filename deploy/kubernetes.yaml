# Three nodes on three machines, each with its own volume. kubernetes_generate.sh generates this file from the Helm chart.
#
#   kubectl create secret generic fastqueue --from-literal=join-token="$(openssl rand -base64 32)" \
#       --from-literal=admin-password="$(openssl rand -base64 18)"
#   kubectl create secret tls fastqueue-tls --cert=tls.pem --key=tls.key
#   kubectl apply -f deploy/kubernetes.yaml && deploy/kubernetes_update.sh
#
# Set "image" to the image that you built with deploy/Dockerfile. Clients use https://fastqueue:9080, and those in other
# namespaces https://fastqueue.NAMESPACE.svc:9080, so the certificate needs both names. Nodes use a renewed secret without a
# restart. If a service mesh encrypts, use --plain-http instead.
# All clients can reach the API, but only the nodes can reach the cluster port. Your network plugin must support policies.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: fastqueue
  labels:
    app: fastqueue
    app.kubernetes.io/name: fastqueue
    app.kubernetes.io/instance: "fastqueue"
spec:
  podSelector:
    matchLabels: {app: fastqueue}
  policyTypes: [Ingress]
  ingress:
    - ports:
        - {port: http}
    - from:
        - podSelector:
            matchLabels: {app: fastqueue}
      ports:
        - {port: cluster}
---
# Maintenance and updates stop one node at a time, so a majority keeps running.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: fastqueue
  labels:
    app: fastqueue
    app.kubernetes.io/name: fastqueue
    app.kubernetes.io/instance: "fastqueue"
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app: fastqueue}
---
apiVersion: v1
kind: Service
metadata:
  name: fastqueue
  labels:
    app: fastqueue
    app.kubernetes.io/name: fastqueue
    app.kubernetes.io/instance: "fastqueue"
spec:
  type: ClusterIP
  selector: {app: fastqueue}
  ports:
    - {name: http, port: 9080, targetPort: http, appProtocol: https}
---
# Gives each node a host name, such as fastqueue-0.fastqueue-peers.
apiVersion: v1
kind: Service
metadata:
  name: fastqueue-peers
  labels:
    app: fastqueue
    app.kubernetes.io/name: fastqueue
    app.kubernetes.io/instance: "fastqueue"
    app.kubernetes.io/component: peers
spec:
  clusterIP: None
  # The nodes must find each other before they are ready.
  publishNotReadyAddresses: true
  selector: {app: fastqueue}
  ports:
    - {name: http, port: 9080, targetPort: http, appProtocol: https}
    - {name: cluster, port: 9081, targetPort: cluster, appProtocol: tcp}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: fastqueue
  labels:
    app: fastqueue
    app.kubernetes.io/name: fastqueue
    app.kubernetes.io/instance: "fastqueue"
spec:
  serviceName: fastqueue-peers
  replicas: 3
  # Start all nodes at once, because the first one is not ready until it has found the others.
  podManagementPolicy: Parallel
  # A rolling update of parallel pods can stop a pod while another one is down, and ignores the PodDisruptionBudget. So
  # kubernetes_update.sh replaces the pods. The null removes the default of a StatefulSet that exists already.
  updateStrategy: {type: OnDelete, rollingUpdate: null}
  # An update continues when the new node has been ready for 10 seconds.
  minReadySeconds: 10
  selector:
    matchLabels: {app: fastqueue}
  template:
    metadata:
      labels:
        app: fastqueue
    spec:
      # Run each node on a different machine.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: {app: fastqueue}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app: fastqueue}
      automountServiceAccountToken: false
      # A node needs up to 20 seconds to stop.
      terminationGracePeriodSeconds: 40
      # Service links would set FASTQUEUE_PORT, and the program reads all FASTQUEUE_* variables.
      enableServiceLinks: false
      securityContext:
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: fastqueue
          image: "fastqueue:v0.9.0"
          # The data directory is a subdirectory, because a new volume contains lost+found.
          args:
            - serve
            - --node-name=$(POD_NAME)
            - --data-dir=/data/node
            - --peers=fastqueue-0.fastqueue-peers:9081,fastqueue-1.fastqueue-peers:9081,fastqueue-2.fastqueue-peers:9081
            - --http-addr=0.0.0.0:9080
            - --advertise-http=$(POD_NAME).fastqueue-peers:9080
            - --cluster-addr=0.0.0.0:9081
            - --advertise-cluster=$(POD_NAME).fastqueue-peers:9081
            - --tls-cert=/tls/tls.crt
            - --tls-key=/tls/tls.key
            # If you use an ingress, add --trusted-proxies with the network of its pods.
            - --log-format=json
            # Longer than the default, because machines learn late that a node is stopping.
            - --drain-time=10s
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            # Commands in the pod find the node there.
            - {name: FASTQUEUE_DATA_DIR, value: /data/node}
            - name: FASTQUEUE_JOIN_TOKEN
              valueFrom:
                secretKeyRef: {name: "fastqueue", key: join-token}
            - name: FASTQUEUE_ADMIN_PASSWORD
              valueFrom:
                secretKeyRef: {name: "fastqueue", key: admin-password}
          ports:
            - {name: http, containerPort: 9080}
            - {name: cluster, containerPort: 9081}
          # Health checks need no HTTPS. Check /livez and not /readyz: a restart does not help a node that waits for other nodes or for disk space.
          startupProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /livez, port: http}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            periodSeconds: 1
            failureThreshold: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: tls, mountPath: /tls, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        # For "restore --check".
        - name: tmp
          emptyDir: {}
        - name: tls
          secret: {secretName: "fastqueue-tls"}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
