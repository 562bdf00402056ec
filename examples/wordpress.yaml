# WordPress with MariaDB, from the official images and without root. docs/wordpress.md has the
# commands, which also create the Secret "database". Replace blog.example.com with your host name.
apiVersion: v1
kind: Namespace
metadata:
  name: wordpress
  labels: {pod-security.kubernetes.io/enforce: restricted}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: mariadb, namespace: wordpress}
spec:
  serviceName: mariadb
  selector: {matchLabels: {app: mariadb}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 5Gi}}
  template:
    metadata:
      labels: {app: mariadb}
      # A backup pauses the pod while it copies the files that have changed, for at most this long.
      annotations: {backup.kelp.io/freeze-timeout: 30s}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # their variables would start with MARIADB_, like the image's settings
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 999 # mysql
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: mariadb
          image: docker.io/library/mariadb:11.8
          env:
            - {name: MARIADB_AUTO_UPGRADE, value: "1"}
            # The image reads the others only while the volume is empty.
            - {name: MARIADB_DATABASE, value: wordpress}
            - {name: MARIADB_USER, value: wordpress}
            - name: MARIADB_PASSWORD
              valueFrom: {secretKeyRef: {name: database, key: password}}
            - {name: MARIADB_ROOT_HOST, value: localhost}
            - name: MARIADB_ROOT_PASSWORD
              valueFrom: {secretKeyRef: {name: database, key: root-password}}
          ports: [{name: mysql, containerPort: 3306}]
          volumeMounts: [{name: data, mountPath: /var/lib/mysql}]
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 1Gi}
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          # The first start, an upgrade and the recovery after a crash get 15 minutes.
          startupProbe:
            exec: {command: [healthcheck.sh, --connect, --innodb_initialized]}
            periodSeconds: 5
            timeoutSeconds: 10
            failureThreshold: 180
          readinessProbe:
            exec: {command: [healthcheck.sh, --connect, --innodb_initialized]}
            timeoutSeconds: 10
          # It tolerates more than the pause of a backup.
          livenessProbe:
            exec: {command: [healthcheck.sh, --connect]}
            periodSeconds: 30
            timeoutSeconds: 10
            failureThreshold: 4
---
apiVersion: v1
kind: Service
metadata: {name: mariadb, namespace: wordpress}
spec:
  selector: {app: mariadb}
  ports: [{port: 3306, targetPort: mysql}]
---
# Only WordPress can connect to the database.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: mariadb, namespace: wordpress}
spec:
  podSelector: {matchLabels: {app: mariadb}}
  ingress:
    - from: [{podSelector: {matchLabels: {app: wordpress}}}]
      ports: [{port: 3306}]
---
apiVersion: v1
kind: ConfigMap
metadata: {name: php, namespace: wordpress}
data:
  # PHP's own limit of 2 MB is too small for photos.
  uploads.ini: |
    upload_max_filesize = 64M
    post_max_size = 64M
  workers.conf: |
    # Apache's default of 150 workers does not fit into the container's memory. Each one can take
    # PHP's memory_limit of 128 MB, and they share 128 MB of compiled code.
    MaxRequestWorkers 12
    # Further requests wait in this queue.
    ListenBacklog 4096
    # Each idle connection of the gateway would occupy a worker.
    KeepAlive Off
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: files, namespace: wordpress}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Gi}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: wordpress, namespace: wordpress}
spec:
  strategy: {type: Recreate} # one pod at a time uses the volume
  selector: {matchLabels: {app: wordpress}}
  template:
    metadata:
      labels: {app: wordpress}
      annotations: {backup.kelp.io/freeze-timeout: 30s}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 33 # www-data
        runAsGroup: 33
        fsGroup: 33
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
        sysctls: [{name: net.ipv4.ip_unprivileged_port_start, value: "0"}] # for port 80
      volumes:
        - {name: files, persistentVolumeClaim: {claimName: files}}
        - {name: php, configMap: {name: php}}
      # The image unpacks WordPress with tar, which fails in a directory of another user. The top
      # directory of a volume belongs to root, so the site gets one below it.
      initContainers:
        - name: create-directory
          image: docker.io/library/wordpress:7.1-apache
          command: [mkdir, -p, /var/www/html/site]
          volumeMounts: [{name: files, mountPath: /var/www/html}]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
      containers:
        - name: wordpress
          image: docker.io/library/wordpress:7.1-apache
          env:
            - {name: WORDPRESS_DB_HOST, value: mariadb}
            - {name: WORDPRESS_DB_NAME, value: wordpress}
            - {name: WORDPRESS_DB_USER, value: wordpress}
            - name: WORDPRESS_DB_PASSWORD
              valueFrom: {secretKeyRef: {name: database, key: password}}
          ports: [{name: http, containerPort: 80}]
          volumeMounts:
            - {name: files, mountPath: /var/www/html, subPath: site}
            - {name: php, mountPath: /usr/local/etc/php/conf.d/uploads.ini, subPath: uploads.ini}
            - {name: php, mountPath: /etc/apache2/conf-enabled/workers.conf, subPath: workers.conf}
          resources:
            requests: {cpu: 100m, memory: 256Mi}
            limits: {memory: 2Gi} # 150Mi for each worker, and 200Mi for the rest
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          startupProbe:
            tcpSocket: {port: http}
            periodSeconds: 5
            failureThreshold: 120
          # No probe requests a page: plugins forbid pages in .htaccess, and a request waits while
          # all workers are busy. Either would take the only pod offline.
          readinessProbe:
            exec:
              command:
                - php
                - -r
                - |
                  try {
                    new mysqli(getenv('WORDPRESS_DB_HOST'), getenv('WORDPRESS_DB_USER'),
                      getenv('WORDPRESS_DB_PASSWORD'), getenv('WORDPRESS_DB_NAME'));
                  } catch (mysqli_sql_exception $error) {
                    echo 'connect to the database: ', $error->getMessage();
                    exit(1);
                  }
            timeoutSeconds: 10
          # It fails if Apache's queue stays full. A restart does not help if the database is down.
          livenessProbe:
            tcpSocket: {port: http}
            periodSeconds: 30
            timeoutSeconds: 10
            failureThreshold: 4
---
apiVersion: v1
kind: Service
metadata: {name: wordpress, namespace: wordpress}
spec:
  selector: {app: wordpress}
  ports: [{port: 80, targetPort: http}]
---
# The gateway gets a certificate for the host name, and redirects HTTP to HTTPS.
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: wordpress, namespace: wordpress}
spec:
  tls: [{hosts: [blog.example.com]}]
  rules:
    - host: blog.example.com
      http:
        paths:
          - {path: /, pathType: Prefix, backend: {service: {name: wordpress, port: {number: 80}}}}
