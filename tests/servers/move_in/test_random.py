"""Tables with random types, keys and features move in and back, between servers with random settings. MOVE_SEEDS has the seeds."""

import os
import random

from servers import Moves, source, target

PRELUDE = """CREATE TYPE pair AS (day date, label text);
    CREATE FUNCTION size_of(text) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN length($1); END';
    CREATE FUNCTION is_short(text) RETURNS bool IMMUTABLE STRICT LANGUAGE plpgsql AS 'BEGIN RETURN size_of($1) < 99999; END';
    CREATE DOMAIN short AS text CHECK (is_short(VALUE))"""
# A different value for each number `n`.
COMPARABLE = {
    "int": "n",
    "text": "concat(n, chr(9), chr(92), chr(10), '\"{ü,NULL}''%')",
    "short": "concat('s', n)",
    "char(8)": "concat(n)",
    "citext": "concat('Ab', n)",
    "ltree": "concat('a.', n)",
    "float8": "1 + n * 1e-15::float8",
    "numeric": "n * 1.10",
    "money": "n * 1000.01",
    "bytea": "int4send(n)",
    "bit(12)": "n",
    "timestamptz": "to_timestamp(1700000000.5 + n * 86400)",
    "daterange": "daterange(make_date(2025, 1, 2) + n, NULL)",
    "interval": "make_interval(days => -n, hours => -2)",
    "jsonb": "CASE n % 100 WHEN 2 THEN to_jsonb(concat(n)) ELSE coalesce(to_jsonb(nullif(n, 1)), 'null') END",
    "text[]": "array_fill(concat(n), ARRAY[1], ARRAY[0]) || ARRAY[NULL, 'NULL']",
    "pair": "ROW(make_date(2025, 1, 2) + nullif(n, 1), NULL)",
}
TYPES = COMPARABLE | {"json": "concat('{\"a\":  ', n, '}')", "xml": "xmlparse(CONTENT concat(n, '<a/>'))", "point": "point(n, 0.1::float8 * 3)"}
KEYS = ["ADD PRIMARY KEY (key)", "ADD UNIQUE (key, copies)", "ADD UNIQUE (key), REPLICA IDENTITY FULL", "REPLICA IDENTITY FULL"]
FEATURES = [
    "ALTER TABLE {0} ADD gone int; ALTER TABLE {0} DROP gone",
    "ALTER TABLE {0} ADD number bigint GENERATED ALWAYS AS IDENTITY",
    "ALTER TABLE {0} ADD fields text DEFAULT repeat(md5(random()::text), 200), ALTER fields SET STORAGE EXTERNAL",
    "ALTER TABLE {0} ADD CHECK (is_short(copies::text))",
    "ALTER TABLE {0} ADD CHECK (copies > 0) NOT VALID",
    "ALTER TABLE {0} ADD whole varchar DEFAULT 'a' CHECK (whole IN ('a', 'b'))",
    "ALTER TABLE {0} ADD customer int DEFAULT 2 REFERENCES customers",
    "ALTER TABLE {0} ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY; CREATE POLICY anybody ON {0} USING (true)",
    "CREATE INDEX ON {0} (copies)",
]
SETTINGS = {
    "timezone": ["'Asia/Kolkata'", "'America/St_Johns'"],
    "datestyle": ["'SQL, DMY'", "'Postgres, MDY'", "'German'"],
    "intervalstyle": ["sql_standard", "iso_8601", "postgres_verbose"],
    "extra_float_digits": ["-5", "0"],
    "bytea_output": ["escape"],
    "array_nulls": ["off"],
    "xmloption": ["document"],
    "standard_conforming_strings": ["off"],
    "transform_null_equals": ["on"],
    "quote_all_identifiers": ["on"],
    "default_transaction_isolation": ["serializable", "'repeatable read'"],
    "synchronous_commit": ["off"],
}


class Table:
    def __init__(self, chance, key):
        self.chance, self.name, self.last = chance, f'"By {key}\'s"', 0
        identity = chance.choice(KEYS)
        self.types = [key, chance.choice(list(COMPARABLE if identity == KEYS[-1] else TYPES))]
        self.copies = 2 if identity == KEYS[-1] else 1
        create = f"CREATE TABLE {{0}} (copies int NOT NULL, key {key} NOT NULL, it {self.types[1]}); ALTER TABLE {{0}} {identity}"
        generated = [] if "FULL" in identity else ["ALTER TABLE {0} ADD twice int GENERATED ALWAYS AS (2 * copies) STORED"]
        self.definition = ";".join([create, *chance.sample(FEATURES + generated, 3)]).format(self.name)

    def changes(self):
        key, value = (f"({TYPES[kind]})::{kind}" for kind in self.types)
        first, self.last = self.last + 1, self.last + 6
        one = f"ctid = (SELECT ctid FROM {self.name} ORDER BY copies OFFSET {self.chance.randrange(3)} LIMIT 1)"
        return f"""{f"TRUNCATE {self.name};" if self.chance.random() < 0.1 else ""}
            INSERT INTO {self.name} (copies, key, it) SELECT n, {key}, CASE WHEN n % 3 > 0 THEN {value} END
              FROM generate_series({first}, {self.last - 1}) AS n, generate_series(1, {self.copies});
            UPDATE {self.name} SET it = {value} FROM (SELECT {first}) AS new (n) WHERE copies % 2 = 1;
            UPDATE {self.name} SET key = {key} FROM (SELECT {self.last}) AS new (n) WHERE {one};
            DELETE FROM {self.name} WHERE copies = {self.chance.randint(1, self.last)};"""


class Random(Moves):
    def there_and_back(self, seed):
        chance = random.Random(seed)
        tables = [Table(chance, key) for key in COMPARABLE]

        def settings():
            return {name: chance.choice(values) for name, values in SETTINGS.items() if chance.random() < 0.5}

        def change(side):
            of_client = "".join(f"SET {name} = {value};" for name, value in settings().items())
            side.app(of_client + "".join(table.changes() for table in tables))

        for side in source, target:
            side.sql("CREATE EXTENSION citext; CREATE EXTENSION ltree")
        source.sql("ALTER ROLE mover BYPASSRLS")
        source.app(";".join([PRELUDE, *(table.definition for table in tables)]))
        for name, value in settings().items():
            source.sql(f"ALTER {chance.choice(['DATABASE', 'ROLE'])} legacy SET {name} = {value}")
        for side in source, target:
            side.configure(settings())
        change(source)
        shown = f"SELECT reset_val FROM pg_settings WHERE lower(name) = ANY (ARRAY{list(SETTINGS)[:-1]}) ORDER BY name"
        schema, behaviour = source.schema(), source.app(shown)
        if seed % 3:
            self.follow()
            change(source)
        self.move("switch" if seed % 3 else "dump")
        self.equal()
        self.assertEqual(target.app(shown), behaviour)
        for step in "sync", "back":
            change(target)
            self.move(step)
            self.equal()
        self.assertEqual(source.schema(), schema)
        self.move("finish")
        self.nothing_is_left()
        self.assertNotIn("lurus_move", "".join(target.schema()))


for seed in os.environ.get("MOVE_SEEDS", "1 2 3").split():
    setattr(Random, f"test_seed_{seed}", lambda self, seed=seed: self.there_and_back(int(seed)))
