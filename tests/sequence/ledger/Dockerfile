# The hosts have the Patroni image anyway, and it has Python and psycopg2.
ARG BASE
FROM $BASE
COPY ledger.py /
USER 10001
CMD ["python3", "/ledger.py"]
