server_name: "@DOMAIN@"
report_stats: false
enable_metrics: true
pid_file: /tmp/synapse.pid
media_store_path: /data
max_upload_size: 50M

signing_key_path: /secrets/signing
registration_shared_secret_path: /secrets/registration
worker_replication_secret_path: /secrets/replication

database:
  name: psycopg2
  args:
    dsn: "@DATABASE@"
    cp_max: 10

redis:
  enabled: true
  host: "@REDIS_HOST@"
  port: @REDIS_PORT@
  password_path: /secrets/redis
  use_tls: @REDIS_TLS@
  ca_file: "@REDIS_CA@"

instance_map:
  main:
    host: "@MAIN_HOST@"
    port: @MAIN_PORT@
