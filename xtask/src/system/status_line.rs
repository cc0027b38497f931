//! Text at the bottom of a terminal that is redrawn in place.

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

/// It is erased when it is dropped.
pub(crate) struct StatusLine(ProgressBar);

impl StatusLine {
    /// `None` if standard error is no terminal that can move its cursor.
    pub(crate) fn new() -> Option<Self> {
        let target = ProgressDrawTarget::stderr();
        if cfg!(test) || target.is_hidden() {
            return None;
        }
        let style = ProgressStyle::with_template("{msg}").expect("the template is valid");
        Some(Self(
            ProgressBar::with_draw_target(None, target).with_style(style),
        ))
    }

    /// Replaces the text, which may have several lines.
    pub(crate) fn show(&self, text: String) {
        self.0.set_message(text);
        self.0.force_draw();
    }

    /// Prints a line that stays, above the text.
    pub(crate) fn print(&self, line: &str) {
        self.0.println(line);
    }
}
