//! The setting `game_server`.

use std::str::FromStr;

use serde::{Deserialize, Serialize};
use synced_server_core::GameServerMode;

use super::values::InvalidValue;

/// The command that starts a game server, or the word `external`. No shell interprets it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub(crate) struct GameServerCommand {
    text: String,
    pub(crate) program: String,
    pub(crate) arguments: Vec<String>,
}

impl GameServerCommand {
    pub(crate) fn mode(&self) -> GameServerMode {
        if self.text == "external" {
            GameServerMode::External
        } else {
            GameServerMode::Supervised
        }
    }
}

/// Splits at spaces outside of quotes. A backslash is no escape, because Windows paths contain it.
impl FromStr for GameServerCommand {
    type Err = InvalidValue;

    fn from_str(text: &str) -> Result<Self, InvalidValue> {
        let (mut words, mut word, mut quote) = (Vec::new(), None::<String>, None);
        for letter in text.chars() {
            match letter {
                _ if quote == Some(letter) => quote = None,
                '"' | '\'' if quote.is_none() => {
                    quote = Some(letter);
                    word.get_or_insert_default();
                }
                _ if quote.is_none() && letter.is_whitespace() => words.extend(word.take()),
                _ => word.get_or_insert_default().push(letter),
            }
        }
        let mut words = words.into_iter().chain(word);
        let program = words.next().filter(|_| quote.is_none());
        let allowed = "\"external\", or a program and its arguments with balanced quotes";
        Ok(Self {
            text: text.to_owned(),
            program: program.ok_or_else(|| InvalidValue::new(text, allowed))?,
            arguments: words.collect(),
        })
    }
}

impl TryFrom<String> for GameServerCommand {
    type Error = InvalidValue;

    fn try_from(text: String) -> Result<Self, InvalidValue> {
        text.parse()
    }
}

impl From<GameServerCommand> for String {
    fn from(command: GameServerCommand) -> Self {
        command.text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_split_at_spaces_outside_of_quotes() {
        let command: GameServerCommand = r#""C:\My Game\game.exe"  --name='a "b"' '' $HOME;"#
            .parse()
            .unwrap();
        assert_eq!(command.program, r"C:\My Game\game.exe");
        assert_eq!(command.arguments, [r#"--name=a "b""#, "", "$HOME;"]);
        for text in [" ", "game 'open"] {
            assert!(text.parse::<GameServerCommand>().is_err());
        }
    }
}
