//! The marks with which an unfinished operation keeps others from changing a host. The commands, their lock and `apply.sh` all read
//! this list.

/// A mark in a host's folder of state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hold {
    /// The journal of a restore, or of another procedure. Its first line is for the operator.
    Restore,
    /// The journals of restores that were given up while members had half of their data.
    AbandonedRestore,
    /// The host is out of service. The file says why: `reboot` or `maintenance`.
    Maintenance,
    /// A folder with the settings from before members began to move.
    Move,
    /// One file for each host that a rotation has left out. The name of that host follows the mark.
    Rotation,
}

impl Hold {
    /// All of them, the gravest first.
    pub const ALL: [Self; 5] = [
        Self::Restore,
        Self::AbandonedRestore,
        Self::Maintenance,
        Self::Move,
        Self::Rotation,
    ];

    /// The name of its file. Hosts keep these from one release to the next.
    pub const fn marker_name(self) -> &'static str {
        match self {
            Self::Restore => "procedure",
            Self::AbandonedRestore => "procedure-abandoned",
            Self::Maintenance => "maintenance",
            Self::Move => "former-settings",
            Self::Rotation => "missed-rotation.",
        }
    }

    /// The shell pattern that finds its files.
    pub fn pattern(self) -> String {
        let marker = self.marker_name();
        match self {
            Self::Rotation => format!("{marker}*"),
            Self::Restore | Self::AbandonedRestore | Self::Maintenance | Self::Move => {
                marker.into()
            }
        }
    }

    /// What it means, and what ends it, for a tool that knows only the mark.
    pub(super) const fn explanation(self) -> [&'static str; 2] {
        match self {
            Self::Restore => ["a procedure is unfinished", "resume it"],
            Self::AbandonedRestore => [
                "a restore was abandoned, and members that start may lose data",
                "restore again",
            ],
            Self::Maintenance => [
                "it is in maintenance, or its reboot is unfinished",
                "put it back with `cargo xtask maintenance --end`",
            ],
            Self::Move => [
                "a move is unfinished",
                "finish it with `cargo xtask rollout`",
            ],
            Self::Rotation => [
                "a host has missed a rotation",
                "only `cargo xtask rollout` catches it up",
            ],
        }
    }

    /// Whether the lock refuses all commands but the one that has set it. The others last until another command has done its work.
    pub const fn blocks_commands(self) -> bool {
        match self {
            Self::Restore => true,
            Self::AbandonedRestore | Self::Maintenance | Self::Move | Self::Rotation => false,
        }
    }
}
