//! Tokens without signatures.

use synced_protocol::{
    message::{AccountHash, Admission, TokenFault},
    short_text::Role,
    time::Micros,
};
use synced_server_core::{Grant, TokenVerdict, TokenVerifier};

/// Accepts a text of up to 16 letters as the token of the account with that name.
#[derive(Debug, Default)]
pub struct Letters {
    /// The number of tokens that remain undecided because the keys are not loaded yet.
    pub undecided: usize,
    /// The time until which players may resume, in session time.
    pub resumes_until: Micros,
}

impl TokenVerifier for Letters {
    fn account(&self, subject: &str) -> AccountHash {
        let mut account = AccountHash::default();
        account.0[..subject.len()].copy_from_slice(subject.as_bytes());
        account
    }

    fn verify(&mut self, token: &str) -> TokenVerdict {
        if self.undecided > 0 {
            self.undecided -= 1;
            return TokenVerdict::Undecided;
        }
        if !token.bytes().all(|byte| byte.is_ascii_alphabetic()) {
            return TokenVerdict::Refused {
                fault: TokenFault::Invalid,
                detail: String::new(),
            };
        }
        let account = self.account(token);
        TokenVerdict::Valid(Box::new(Grant {
            subject: token.to_owned(),
            name: Some(token.to_uppercase()),
            roles: vec![Role::new("guest")],
            rooms: None,
            may_create_rooms: true,
            identity: None,
            admission: Some(Admission {
                account,
                resumes_until: self.resumes_until,
            }),
        }))
    }
}
