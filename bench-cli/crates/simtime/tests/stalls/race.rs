//! Answers each line with an id from a counter. With the argument "racy", two ids can be equal.

static LAST: std::sync::Mutex<u64> = std::sync::Mutex::new(0);

fn next(is_racy: bool) -> u64 {
    let mut last = LAST.lock().unwrap();
    let id = *last + 1;
    if is_racy {
        drop(last);
        last = LAST.lock().unwrap(); // between the locks
    }
    *last = id;
    id
}

fn main() {
    let is_racy = std::env::args().any(|argument| argument == "racy");
    for line in std::io::stdin().lines() {
        if line.unwrap() == "never" {
            std::process::exit(3); // never reached
        }
        std::thread::spawn(move || println!("{}", next(is_racy)));
    }
}
