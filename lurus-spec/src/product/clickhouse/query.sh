# query.sh HOST PORT CA QUERY: runs a query as the writer, over TLS unless CA is empty. An error is printed as one line.
set -eu
folder=$(mktemp -d)
trap 'rm -r "$folder"' EXIT
# In a file, the password is in no argument list.
cat >"$folder/client.xml" <<END
<config><user>writer</user><password>${CLICKHOUSE_WRITER_PASSWORD:?}</password><openSSL><client>
<caConfig>$3</caConfig><loadDefaultCAFile>false</loadDefaultCAFile>
<verificationMode>strict</verificationMode><extendedVerification>true</extendedVerification>
<invalidCertificateHandler><name>RejectCertificateHandler</name></invalidCertificateHandler>
</client></openSSL></config>
END
# The client's own timeouts do not cover the TLS handshake, so clients would pile up beside a server that hangs.
timeout 7 clickhouse-client --config-file="$folder/client.xml" ${3:+--secure} --host="$1" --port="$2" \
  --query="$4" 2>"$folder/error" && exit
{ grep 'Code: ' "$folder/error" || cat "$folder/error"; } | sed 's/.*Exception: //; q'
exit 1
