//! Names of databases, roles and schemas.
//!
//! In: the text that an author typed. Out: a [`SqlName`] or a [`SchemaName`]. Its characters have no meaning in `pg_hba.conf`, in a shell
//! or in YAML. Only SQL needs quotes around some of them, and a URL an escape for `@`.

use std::borrow::Cow;

use crate::literal::{LiteralError, literal};

literal! {
    /// The name of a database or of a role, as it exists: letters, digits, `_`, `-`, `.` and `@`, at most 63. It begins with a letter, a
    /// digit or `_`.
    ///
    /// Good: `lurus_billing`, `my-app`, `MyApp`, `anna.smith`. Bad: `my app`, `-x`, `all`, `pg_stats`, `postgres`, `_restore_incoming`.
    ///
    /// Upper and lower case are different names, as they are in quotes. Keywords of `pg_hba.conf`, and names that PostgreSQL and this
    /// compiler use themselves, are refused.
    pub struct SqlName(check_sql_name);
}

literal! {
    /// The name of a schema, with the same characters as that of a database.
    ///
    /// Good: `public`, `reports`, `Sales-2026`. Bad: `my reports`, `pg_catalog`.
    pub struct SchemaName(check_schema_name);
}

/// The longest name that PostgreSQL keeps (`NAMEDATALEN` − 1); PostgreSQL silently truncates longer ones.
const MAX_LENGTH: usize = 63;

/// Keywords of `pg_hba.conf`, databases and roles of PostgreSQL, the roles that every cluster has, and the temporary database that
/// `restore --database` and `copy` drop.
const RESERVED_NAMES: [&str; 16] = [
    "_restore_incoming",
    "all",
    "monitor",
    "none",
    "pgbouncer",
    "postgres",
    "public",
    "replication",
    "replicator",
    "rewind",
    "samegroup",
    "samerole",
    "sameuser",
    "template0",
    "template1",
    "user",
];

/// Words that SQL reads as something else than a name (PostgreSQL 18, SQL key words: reserved).
const RESERVED_WORDS: &str = " all analyse analyze and any array as asc asymmetric authorization binary both case cast check collate collation \
    column concurrently constraint create cross current_catalog current_date current_role current_schema current_time current_timestamp \
    current_user default deferrable desc distinct do else end except false fetch for foreign freeze from full grant group having ilike in \
    initially inner intersect into is isnull join lateral leading left like limit localtime localtimestamp natural not notnull null offset \
    on only or order outer overlaps placing primary references returning right select session_user similar some symmetric system_user \
    table tablesample then to trailing true union unique user using variadic verbose when where window with ";

/// A name as a statement needs it: in quotes, unless it means the same without them.
pub(in crate::product) fn quote_identifier(name: &str) -> Cow<'_, str> {
    let is_plain = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'_';
    let is_word = name.bytes().all(is_plain) && !name.starts_with(|c: char| c.is_ascii_digit());
    match is_word && !RESERVED_WORDS.contains(&format!(" {name} ")) {
        true => name.into(),
        false => format!("\"{name}\"").into(),
    }
}

/// A name as a part of that of a secret or a variable: with `separator` in place of everything but letters and digits.
pub(in crate::product) fn as_name_part(name: &str, separator: char) -> String {
    name.replace(|c: char| !c.is_ascii_alphanumeric(), &separator.to_string())
}

/// Why a text is not a name; `None` if it is one.
fn validation_error(text: &str, example: &str) -> Option<String> {
    let fits = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-' | '.' | '@');
    let begins = text.starts_with(|c: char| c.is_ascii_alphanumeric() || c == '_');
    (!begins || !text.chars().all(fits) || text.len() > MAX_LENGTH).then(|| {
        format!(
            "write at most {MAX_LENGTH} letters, digits, `_`, `-`, `.` and `@`, and begin with a letter, a digit or `_`, as in `{example}`"
        )
    })
}

fn check_schema_name(text: &str) -> Result<(), LiteralError> {
    let refuse = |why: String| Err(LiteralError::not_a("the name of a schema", text, why));
    if let Some(why) = validation_error(text, "reports") {
        return refuse(why);
    }
    // The last one has the function by which poolers look up passwords.
    if text.starts_with("pg_") || matches!(text, "information_schema" | "pooler") {
        return refuse(
            "it belongs to the server; write the name of a schema with your own tables".to_owned(),
        );
    }
    Ok(())
}

fn check_sql_name(text: &str) -> Result<(), LiteralError> {
    let refuse = |why: String| {
        Err(LiteralError::not_a(
            "the name of a database or a role",
            text,
            why,
        ))
    };
    if let Some(why) = validation_error(text, "lurus_billing") {
        return refuse(why);
    }
    if text.starts_with("pg_") {
        let suggestion = match text {
            "pg_read_all_data" => "write `.reads(…)` for each database that the user may read",
            "pg_write_all_data" => "write `.writes(…)` for each database that the user may change",
            _ => "write a name such as `lurus_billing`",
        };
        return refuse(format!(
            "names that begin with `pg_` belong to the server; {suggestion}"
        ));
    }
    if RESERVED_NAMES.contains(&text.to_ascii_lowercase().as_str()) {
        return refuse(
            "this name is reserved for PostgreSQL, `pg_hba.conf` or related components; write a name such as `lurus_billing`"
                .to_owned(),
        );
    }
    Ok(())
}
