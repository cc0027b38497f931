//! What stays in a running program when its option no longer names it.

/// Something in a running program that an option describes, and that stays when the option no longer names it: a stream, a user.
#[derive(Clone, Copy, Debug)]
pub struct Leftover {
    /// The option: `stream`. Its values begin with a name, and may have details in brackets.
    pub option: &'static str,
    /// Whether it has data, which is not found under another name.
    pub has_data: bool,
    /// What happens to it, and what to type to remove it, as a part of a sentence. The arguments
    /// are the value that is gone, and all values that are described now.
    pub told: fn(&str, &[&str]) -> String,
}
