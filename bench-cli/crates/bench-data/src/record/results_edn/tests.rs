use std::fs;
use std::path::{Path, PathBuf};

use clojure_reader::edn::{Edn as Oracle, read_string};
use proptest::prelude::*;

use super::*;

/// Asserts the same value or error as the history reader. `Debug` output is compared because NaN ≠ NaN.
#[track_caller]
fn assert_readers_agree(text: &str) {
    let expected = bench_harness::edn::parse(text).map_err(|error| error.to_string());
    let actual = parse(text).map_err(|error| error.to_string());
    assert_eq!(format!("{actual:?}"), format!("{expected:?}"), "{text}");
}

fn reprinted(text: &str) -> String {
    parse(text).unwrap().to_string()
}

fn problem(text: &str) -> String {
    parse(text).unwrap_err().to_string()
}

fn results_files(directory: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(directory)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let paths = paths.flat_map(|path| {
        if path.is_dir() {
            results_files(&path)
        } else {
            vec![path]
        }
    });
    paths.filter(|path| path.ends_with("results.edn")).collect()
}

#[test]
fn recorded_runs_give_the_values_of_the_history_reader() {
    let files = results_files(
        &Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/fixtures/maelstrom"),
    );
    assert!(files.len() > 100, "{} files", files.len());
    for file in files {
        assert_readers_agree(&fs::read_to_string(file).unwrap());
    }
}

#[test]
fn a_tag_without_a_space_swallows_nothing() {
    assert_eq!(
        reprinted("{:workload {:op #jepsen.history.Op{:index 1, :f :x}, :n 2}, :valid? false}"),
        "{:workload {:op {:index 1, :f :x}, :n 2}, :valid? false}"
    );
    // The input cannot forge the guard's own tags.
    assert_eq!(
        reprinted("[#map [1 2] #float \"NaN\" #set[]]"),
        "[[1 2] \"NaN\" []]"
    );
    assert_eq!(reprinted(&("#a ".repeat(100_000) + "1")), "1");
}

#[test]
fn symbolic_floats_swallow_nothing() {
    assert_eq!(
        reprinted("[##NaN 1 ##Inf 2 ##-Inf]"),
        "[##NaN 1 ##Inf 2 ##-Inf]"
    );
    assert_eq!(
        problem("[##Nan 1]"),
        "line 1, column 2: \"##Nan\" is not an EDN value"
    );
}

#[test]
fn big_numbers_keep_their_digits() {
    assert_eq!(reprinted("[1N 1.5M +3 -1/3 1e3]"), "[1 1.5 3 -1/3 1000.0]");
    let big = "[9223372036854775807 9223372036854775808 -9223372036854775809 123456789012345678901234567890]";
    assert_eq!(reprinted(big), big);
    assert_readers_agree(big);
}

#[test]
fn maps_and_sets_keep_their_order_and_the_types_of_their_keys() {
    let text = r#"{:b 1, ":b" 2, 1 3, 1.0 4, "1" 5, [nil] #{3 1 2}, {:k :v} 7, :a 8}"#;
    assert_eq!(reprinted(text), text);
}

#[test]
fn strings_may_have_all_escapes_of_clojure() {
    let text = r#""\b\f\u00e9\u0022\u005c\t\r\n\\\" }] #x{ ; ##""#;
    assert_eq!(
        parse(text).unwrap(),
        Value::Str("\u{8}\u{c}é\"\\\t\r\n\\\" }] #x{ ; ##".to_owned())
    );
}

#[test]
fn malformed_text_is_refused_with_line_and_column() {
    for (text, expected) in [
        (
            "{:a 1\n :b [2",
            "line 2, column 5: opened here and never closed by ']'; the text is cut off",
        ),
        ("{:é 1)", "line 1, column 6: ')' where '}' should close"),
        ("\n]", "line 2, column 1: ']' closes nothing"),
        (
            "{:a}",
            "line 1, column 4: a map with a key that has no value",
        ),
        (
            "{:a 1, :a 2}",
            "line 1, column 8: the key :a for the second time in one map",
        ),
        (
            "{} {}",
            "line 1, column 4: a second value where the text should end",
        ),
        (
            "[#_x 1]",
            "line 1, column 2: a '#' form that Maelstrom does not write",
        ),
        (
            "[1\u{212a}r5]",
            "line 1, column 2: \"1\u{212a}r5\" is not an EDN value",
        ),
        (
            "[-\u{663}]",
            "line 1, column 2: \"-\u{663}\" is not an EDN value",
        ),
    ] {
        assert_eq!(problem(text), expected);
    }
}

#[test]
fn characters_are_refused_before_they_take_quadratic_time() {
    let text = format!("[{}]", "\\a".repeat(100_000));
    assert_eq!(
        problem(&text),
        "line 1, column 2: a character, which Maelstrom does not write"
    );
}

#[test]
fn neither_blanks_nor_nesting_overflow_the_stack() {
    let blanks = format!(
        "{}{}{{:a{}1}}",
        " ,".repeat(100_000),
        "; x\n".repeat(100_000),
        "\n".repeat(100_000)
    );
    assert_eq!(reprinted(&blanks), "{:a 1}");
    let nested = |depth| "{:a ".repeat(depth) + "1" + &"}".repeat(depth);
    assert!(parse(&nested(MAX_DEPTH)).is_ok());
    assert!(problem(&nested(MAX_DEPTH + 1)).ends_with("nested more than 1020 deep"));
}

/// Generates well-formed EDN within the subset that `clojure-reader` supports.
fn documents() -> impl Strategy<Value = String> {
    let scalar = prop_oneof![
        "nil|true|false",
        any::<i64>().prop_map(|int| int.to_string()),
        "-?[1-9][0-9]{0,5}\\.[0-9]{1,6}(E-?[0-9])?",
        "-?[1-9][0-9]{20,25}N",
        ":?[a-z][a-z0-9?*-]{0,6}",
        r#""([a-zé語 ,;#{}()\[\]]|\\[trn"\\]){0,8}""#,
    ];
    scalar.prop_recursive(5, 60, 6, |inner| {
        let blank = prop::sample::select(vec![" ", ", ", "\n  ", " ; ] \"\n"]);
        (prop::collection::vec(inner, 0..6), blank, 0..6).prop_map(|(items, blank, form)| {
            // The index makes keys and set elements distinct.
            let indexed = items.iter().enumerate();
            let entries: Vec<String> = indexed
                .map(|(index, item)| format!("{index} {item}"))
                .collect();
            match form {
                0 => format!("({})", items.join(blank)),
                1 => format!("[{}]", items.join(blank)),
                2 => format!("#{{[{}]}}", entries.join("] [")),
                3 => format!("{{{}}}", entries.join(blank)),
                4 => format!("#jepsen.history.Op{{{}}}", entries.join(blank)),
                _ => format!(
                    "{{{} :value}}",
                    items.first().map_or(":key", String::as_str)
                ),
            }
        })
    })
}

/// Compares without tags, and without the order of maps and sets, which the oracle sorts.
fn matches_oracle(value: &Value, oracle: &Oracle) -> bool {
    match (value, oracle) {
        (_, Oracle::Tagged(_, inner)) => matches_oracle(value, inner),
        (Value::Nil, Oracle::Nil) => true,
        (Value::Bool(a), Oracle::Bool(b)) => a == b,
        (Value::Int(a), Oracle::Int(b)) => a == b,
        (Value::Float(a), Oracle::Double(b)) => *a == b.0,
        (Value::Number(a), Oracle::BigInt(b)) => *a == b.to_string(),
        (Value::Str(a), Oracle::Str(b)) | (Value::Symbol(a), Oracle::Symbol(b)) => a == b,
        (Value::Keyword(a), Oracle::Key(b)) => a == b,
        (Value::List(a), Oracle::List(b)) | (Value::Vector(a), Oracle::Vector(b)) => {
            a.len() == b.len() && a.iter().zip(b).all(|(a, b)| matches_oracle(a, b))
        }
        (Value::Set(a), Oracle::Set(b)) => {
            a.len() == b.len() && b.iter().all(|b| a.iter().any(|a| matches_oracle(a, b)))
        }
        (Value::Map(a), Oracle::Map(b)) => {
            let has_entry = |(k, v)| {
                a.iter()
                    .any(|a| matches_oracle(&a.0, k) && matches_oracle(&a.1, v))
            };
            a.len() == b.len() && b.iter().all(has_entry)
        }
        _ => false,
    }
}

proptest! {
    #![proptest_config(test_helpers::props::config(2000))]

    #[test]
    fn slow_documents_give_the_values_of_clojure_reader(text in documents()) {
        prop_assert!(matches_oracle(&parse(&text).unwrap(), &read_string(&text).unwrap()));
    }

    #[test]
    fn slow_damaged_documents_give_the_values_and_errors_of_the_history_reader(
        text in documents(),
        index in any::<prop::sample::Index>(),
        damage in r#"[-+#:;./_"\\(){}\[\] 019NMEerxu\x{212a}\x{a0}\x{663}]{0,3}"#,
    ) {
        let mut chars: Vec<char> = text.chars().collect();
        let index = index.index(chars.len());
        chars.splice(index..=index, damage.chars());
        assert_readers_agree(&String::from_iter(chars));
    }
}
