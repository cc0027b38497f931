"""tables_of_seed.py SEED: prints SQL for six tables, whose features the seed combines."""

import random
import sys

seed = int(sys.argv[1])
choose = random.Random(seed)
# A definition, and the value in row `n`.
COLUMNS = [
    ("text", r"E'é\n\\.\n\t' || n"),
    ("float8", "0.1 * n"),
    ("numeric(8, 3)", "n / 7.0"),
    ("json", """'{"a": 1,  "a": 2}'"""),
    ("int[]", "'[0:1]={1,NULL}'"),
    ("bytea", r"'\x00ff'"),
    ("timestamptz", "'2020-03-29 01:30+00'::timestamptz + n * interval '1.5 s'"),
    ("interval", "interval '-1 day +2 hours'"),
    ("point", "point(n, 0.3)"),
    (f"color_{seed}", f"(enum_range(NULL::color_{seed}))[1 + n % 2]"),
    (f"code_{seed}", "'x'"),
    ("text", "(SELECT string_agg(md5((n * i)::text), '') FROM generate_series(1, 300) AS i)"),
]
KEYS = ["int PRIMARY KEY", "serial PRIMARY KEY", "int GENERATED ALWAYS AS IDENTITY PRIMARY KEY", "int UNIQUE DEFERRABLE", "int"]

print(f"""CREATE TYPE color_{seed} AS ENUM ('red', 'it''s');
CREATE FUNCTION inner_{seed}(int) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 * 2';
CREATE FUNCTION outer_{seed}(int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN inner_{seed}($1); END';
CREATE DOMAIN code_{seed} AS text CHECK (outer_{seed}(length(VALUE)) > 0);
CREATE FUNCTION refuse_{seed}() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE ''a trigger has fired''; END';""")
parents = []
for number in range(6):
    name = choose.choice(["t", "Order items ", "größe's "]) + f"{seed}_{number}"
    table, key, columns = f'"{name}"', choose.choice(KEYS), choose.sample(COLUMNS, 3)
    if parents and choose.random() < 0.6:
        columns.append((f"int REFERENCES {choose.choice(parents)} ON DELETE CASCADE", "nullif(n, 3)"))
    definitions = [f"id {key}", "gone int", *(f"c{at} {definition}" for at, (definition, _) in enumerate(columns))]
    if choose.random() < 0.5:
        definitions.append(f"twice int GENERATED ALWAYS AS (outer_{seed}(id)) STORED")
    is_partitioned = choose.random() < 0.4
    print(f"-- table {name}\nCREATE TABLE {table} ({', '.join(definitions)}){' PARTITION BY RANGE (id)' * is_partitioned};")
    if is_partitioned:
        print(f"CREATE TABLE low_{seed}_{number} PARTITION OF {table} FOR VALUES FROM (0) TO (9);")
        print(f"CREATE TABLE high_{seed}_{number} PARTITION OF {table} DEFAULT;")
    names, values = ", ".join(f"c{at}" for at in range(len(columns))), ", ".join(value for _, value in columns)
    print(f"INSERT INTO {table} (id, {names}) OVERRIDING SYSTEM VALUE SELECT n, {values} FROM generate_series(1, 20) AS n;")
    extras = [
        f"ALTER TABLE {table} DROP gone",
        f"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY",
        f"CREATE POLICY own ON {table} USING (id > 5)",
        f"CREATE INDEX ON {table} (id) WHERE id > 2",
        f"ALTER TABLE {table} ADD CHECK (outer_{seed}(id) > 0)",
        f"CREATE TRIGGER refuse AFTER INSERT OR DELETE ON {table} FOR EACH ROW EXECUTE FUNCTION refuse_{seed}()",
        f"COMMENT ON TABLE {table} IS 'it''s'",
    ]
    print(*(f"{extra};" for extra in choose.sample(extras, 3)), sep="\n")
    if "PRIMARY" in key:
        parents.append(table)
