//! The requests of operators and their answers, for the server and for all of its clients.
//!
//! A request is JSON, such as `{"do":"status"}` or `{"do":"transfer","to":2}`. The response is
//! `{"ok": ..}` with the answer, or a [`RequestError`]. The HTTP API translates its routes into
//! these requests, and uses the same types as its bodies. With the feature `openapi`, their doc
//! comments become the API's description.
//!
//! A new request needs a struct, a line in the table of [`Request`], and an arm in
//! `Admin::execute`. Servers of two versions exchange these types during an upgrade, so a new field
//! must have a default.

mod copies;
mod field;
mod maintenance;
mod players;
mod reports;
mod request;
mod response;
mod room_ref;
mod rooms;
mod servers;
mod status;
mod stored_data;
mod worlds;

pub use self::{
    copies::*, maintenance::*, players::*, reports::*, request::*, response::*, room_ref::*,
    rooms::*, servers::*, status::*, stored_data::*, worlds::*,
};
