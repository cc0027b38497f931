-- The contents of a source, and a login with no more than the rights that managed services give.
CREATE ROLE legacy LOGIN PASSWORD 'legacy';
CREATE ROLE analyst LOGIN PASSWORD 'analyst';
CREATE ROLE mover LOGIN REPLICATION PASSWORD 'it''s a:$ecret\ ü' IN ROLE legacy, pg_signal_backend;
GRANT SET ON PARAMETER session_replication_role TO mover;
ALTER DATABASE legacy OWNER TO legacy;
CREATE EXTENSION pg_trgm;
SET ROLE legacy;

CREATE TYPE tier AS ENUM ('free', 'paid');
CREATE TABLE customers (
  id serial PRIMARY KEY, name text NOT NULL UNIQUE, tier tier, orders int NOT NULL DEFAULT 0, profile json,
  letters int GENERATED ALWAYS AS (length(name)) STORED
);
CREATE INDEX ON customers USING gin (name gin_trgm_ops);
CREATE TABLE orders (
  id bigint GENERATED ALWAYS AS IDENTITY, day date NOT NULL DEFAULT '2025-06-01', customer int REFERENCES customers ON DELETE CASCADE,
  note text, weight float8 DEFAULT random(), at timestamptz DEFAULT now(), PRIMARY KEY (id, day)
) PARTITION BY RANGE (day);
CREATE SCHEMA "Äl'te 100%";
CREATE TABLE "Äl'te 100%"."Orders ""24""" PARTITION OF orders FOR VALUES FROM (MINVALUE) TO ('2025-01-01');
CREATE TABLE orders_new PARTITION OF orders DEFAULT;
CREATE TABLE visits (page text, raw bytea);
ALTER TABLE visits REPLICA IDENTITY FULL;

INSERT INTO customers (name, tier, profile) SELECT unnest('{Äpfel,apple,Banana,张伟,🦆}'::text[]), 'free', '{"a":  1}';
INSERT INTO orders (day, customer, note) SELECT date '2024-01-01' + n % 700, 1 + n % 5, E'größe\t\\ ' || n FROM generate_series(1, 2000) AS n;
INSERT INTO visits VALUES ('/', '\x00ff'), ('/', '\x00ff'), (NULL, NULL);
CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM customers;
GRANT SELECT ON customers TO analyst;

-- It would count twice if it also fired for copied rows.
CREATE FUNCTION count_order() RETURNS trigger LANGUAGE plpgsql
  AS 'BEGIN UPDATE public.customers SET orders = orders + 1 WHERE id = NEW.customer; RETURN NULL; END';
CREATE TRIGGER counted AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION count_order();
