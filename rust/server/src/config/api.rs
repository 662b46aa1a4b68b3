//! The `[api]` section: the HTTP API for operators.

use serde::Deserialize;

use super::values::{FilePath, ListenAddress};

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct ApiSettings {
    pub(crate) listen: Option<ListenAddress>,
    pub(crate) public: bool,
    pub(crate) token_file: Option<FilePath>,
    pub(crate) read_token_file: Option<FilePath>,
}
