//! Compares the `VOLUME`s of a service's image with the description. containerd would keep their files only as long as the container.

use super::K3s;
use super::address::namespace_of;
use crate::plan::{Plan, Workload};
use crate::targets::shell;

const SCRIPT: &str = concat!(
    include_str!("../check_volumes.sh"),
    include_str!("image_volumes.sh")
);

impl K3s {
    /// The line that fails if the image has one that the description lacks, and the host that needs the image for it. `None` for
    /// Lurus's own images.
    pub fn check_volumes<'p>(plan: &Plan, service: &'p Workload) -> Option<(&'p str, String)> {
        let mut members = service.members.iter();
        let member = members
            .next()
            .filter(|_| service.container.has_unknown_image)?;
        let namespace_name = namespace_of(plan.identity(), service);
        let (host, image) = (member.host.as_str(), service.image.to_string());
        let args = [
            "sudo",
            "sh",
            "-c",
            SCRIPT,
            "sh",
            service.name.as_str(),
            &namespace_name,
            &image,
        ];
        let line = shell::line(
            args.into_iter()
                .chain(service.described_paths(plan, member)),
        );
        Some((
            host,
            shell::remote_command(host, &line, shell::Terminal::None),
        ))
    }
}
