# The hosts have the Patroni image anyway, and it has Python and psycopg2.
ARG BASE
FROM $BASE
COPY ledger.py /
USER root
RUN install -d -o 10001 -g 10001 /uploads
USER 10001
CMD ["python3", "/ledger.py"]
