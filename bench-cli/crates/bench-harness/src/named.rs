//! A macro for enums whose variants are parsed from and printed as names, in command-line flags and files.

/// The error for an invalid setting. It holds the message for the user.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidSetting(pub String);

/// Implements `FromStr`, `Display` and an `ALL` list for an enum from one table of its names.
#[macro_export]
macro_rules! named {
    ($type:ty, $what:literal, $($variant:ident => $name:literal),+ $(,)?) => {
        impl $type {
            /// All variants, in the order in which help texts list them.
            pub const ALL: &[$type] = &[$(<$type>::$variant),+];

            /// Returns the name used in flags, in CSV files and by Maelstrom.
            pub const fn name(self) -> &'static str {
                match self { $(<$type>::$variant => $name),+ }
            }
        }

        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.name())
            }
        }

        impl std::str::FromStr for $type {
            type Err = $crate::named::InvalidSetting;

            fn from_str(text: &str) -> Result<$type, Self::Err> {
                let named = |choice: &$type| choice.name().eq_ignore_ascii_case(text);
                <$type>::ALL.iter().copied().find(named).ok_or_else(|| {
                    let names: Vec<&str> = <$type>::ALL.iter().map(|choice| choice.name()).collect();
                    $crate::named::InvalidSetting(format!(
                        "no {} is called {text:?}; choose one of {}", $what, names.join(", ")
                    ))
                })
            }
        }
    };
}
