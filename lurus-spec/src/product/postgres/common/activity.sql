SET search_path = pg_catalog;
\pset title 'Sessions that wait for a lock, and those that block them. End one with: SELECT pg_terminate_backend(PID)'
WITH session AS (SELECT *, pg_blocking_pids(pid) AS blockers FROM pg_stat_activity)
SELECT pid, array_to_string(blockers, ' ') AS "blocked by", usename AS "user", datname AS database, state,
  date_trunc('second', now() - xact_start) AS "open for", left(regexp_replace(query, '\s+', ' ', 'g'), 70) AS query
FROM session WHERE blockers <> '{}' OR pid IN (SELECT unnest(blockers) FROM session) ORDER BY blockers <> '{}', xact_start LIMIT 30;

\pset title 'Transactions that are open for more than a second'
SELECT pid, usename AS "user", datname AS database, state, wait_event AS "waits for",
  date_trunc('second', now() - xact_start) AS "open for", left(regexp_replace(query, '\s+', ' ', 'g'), 70) AS query
FROM pg_stat_activity WHERE backend_type = 'client backend' AND xact_start < now() - interval '1 s' ORDER BY xact_start LIMIT 20;

\connect postgres
SET search_path = pg_catalog;
SELECT count(*) > 0 AS has_statistics, min(extnamespace::regnamespace::text) AS schema FROM pg_extension
WHERE extname = 'pg_stat_statements' AND current_setting('shared_preload_libraries') ~ extname \gset
\if :has_statistics
\pset title 'The statements of applications with the most time in total'
SELECT round(total_exec_time::numeric / 1000, 1) AS "total s", calls, round(mean_exec_time::numeric, 1) AS "mean ms", datname AS database,
  left(regexp_replace(query, '\s+', ' ', 'g'), 70) AS query
FROM :schema.pg_stat_statements JOIN pg_database ON oid = dbid WHERE datname <> 'postgres' AND userid <> 10 AND query NOT LIKE 'SELECT lo_unlink(lo_create(%'
  AND query NOT LIKE 'DO % RAISE ''the database is read-only''%'
ORDER BY total_exec_time DESC LIMIT 10;
\else
\echo 'For the statements with the most time in total, remove .query_statistics(false) from the description, and roll it out.'
\endif
