//! The plaintext of a sealed file: a line with its cluster, name and length, the content, and padding.
//!
//! `age` does not know a file's name, so one that was copied over another would open. It also reveals the exact length.

const FORMAT: &str = "lurus-secret/1";
/// The plaintext is padded to a multiple of this.
const PADDING_BLOCK_SIZE: usize = 256;

#[derive(Debug, PartialEq, Eq)]
pub(super) struct Envelope<'a> {
    pub(super) cluster: &'a str,
    pub(super) name: &'a str,
    pub(super) content: &'a [u8],
}

impl<'a> Envelope<'a> {
    pub(super) fn bytes(&self) -> Vec<u8> {
        let (cluster, name, length) = (self.cluster, self.name, self.content.len());
        let mut bytes = format!("{FORMAT} {cluster} {name} {length}\n").into_bytes();
        bytes.extend(self.content);
        bytes.resize(bytes.len().next_multiple_of(PADDING_BLOCK_SIZE), b' ');
        bytes
    }

    pub(super) fn parse(bytes: &'a [u8]) -> Option<Self> {
        let end = bytes.iter().position(|byte| *byte == b'\n')?;
        let header: Vec<&str> = str::from_utf8(&bytes[..end]).ok()?.split(' ').collect();
        let [FORMAT, cluster, name, length] = header[..] else {
            return None;
        };
        Some(Self {
            cluster,
            name,
            content: bytes[end + 1..].get(..length.parse().ok()?)?,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_values_are_kept_exactly_and_have_one_length() {
        for content in [&b""[..], b"A=1 \n ", b"\xff\0", &[b'x'; 200]] {
            let envelope = Envelope {
                cluster: "shop",
                name: "A",
                content,
            };
            assert_eq!(envelope.bytes().len(), 256);
            assert_eq!(Envelope::parse(&envelope.bytes()).as_ref(), Some(&envelope));
        }
        assert!(Envelope::parse(b"lurus-secret/1 shop A 3\nA=1").is_some());
        assert!(Envelope::parse(b"lurus-secret/1 shop A 4\nA=1").is_none());
        assert!(Envelope::parse(b"lurus-secret/2 shop A 3\nA=1").is_none());
    }
}
