//! A move that 0.3.0 has switched, with an update, a deletion and an insert that the source does not have yet.

use std::process::Command;

use crate::repository::printed;

#[test]
#[ignore = "needs PostgreSQL and psycopg2"]
fn a_move_of_0_3_goes_back_with_every_change() {
    let output = printed(&Command::new("releases/move.sh").output().unwrap(), 0);
    let rows = "the source has: 1 kept, 2 changed, 4 added, 5 later\n";
    assert!(output.ends_with(rows), "{output}");
}
