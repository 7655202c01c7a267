//! The recovery sheet. It is an identity file of `age`, whose comments name the cluster and its signer.

const CLUSTER: &str = "cluster:";
const SIGNER: &str = "signer:";
const KEY: &str = "AGE-SECRET-KEY-1";

/// A line that a sheet lacks.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("it has no line with `{0}`")]
pub struct MissingLine(&'static str);

/// The public part of a sheet, which says whose copies it opens.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Owner {
    /// The name of the cluster, or that of a single host.
    pub cluster: String,
    /// The public key with which the copies are signed, in Base64.
    pub signer: String,
}

impl Owner {
    /// The owner with this name and key.
    #[must_use]
    pub fn new(cluster: &str, signer: &str) -> Self {
        Self { cluster: cluster.to_owned(), signer: signer.to_owned() }
    }

    /// The lines that turn an identity file of `age` into a sheet.
    #[must_use]
    pub fn lines(&self) -> String {
        format!("# {CLUSTER} {}\n# {SIGNER} {}\n", self.cluster, self.signer)
    }

    /// A whole sheet with this private key.
    #[must_use]
    pub fn sheet(&self, key: &str) -> String {
        format!(
            "# Recovery sheet of pvecm-operator\n\
             # It is shown only once. Store it outside the cluster, and apart from the copies.\n\
             # On a new installation with an old node's name, install pvecm-agent and run:\n\
             # `pvecmctl copy restore COPY --sheet FILE`\n\
             # FILE needs only the next three lines.\n{}{key}\n",
            self.lines()
        )
    }
}

/// Returns the owner and the private key. A sheet may have been typed from paper, or saved by Windows.
pub fn parse(text: &str) -> Result<(Owner, String), MissingLine> {
    let lines = text.lines().map(|line| line.trim_start_matches(['#', ' ', '\t']));
    let value = |label: &'static str| {
        let found = lines.clone().find_map(|line| line.strip_prefix(label));
        found.map(str::trim).ok_or(MissingLine(label))
    };
    let mut compact =
        lines.clone().map(|line| line.replace(char::is_whitespace, "").to_uppercase());
    let key = compact.find(|line| line.starts_with(KEY)).ok_or(MissingLine(KEY))?;
    Ok((Owner::new(value(CLUSTER)?, value(SIGNER)?), key))
}
