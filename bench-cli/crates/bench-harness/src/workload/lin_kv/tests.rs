use super::register::{Budget, NotLinearized, RegisterAction, RegisterOp, RegisterValue, check};
use crate::rng_streams::{RngStream, StreamPurpose};

/// Draws a random read, compare-and-set or write over three values.
fn action(rng: &mut RngStream) -> RegisterAction {
    let mut value = || RegisterValue::Int(rng.below(3) as i64);
    let (one, other) = (value(), value());
    match rng.below(3) {
        0 => RegisterAction {
            needs: Some(one),
            leaves: one,
        },
        1 => RegisterAction {
            needs: Some(one),
            leaves: other,
        },
        _ => RegisterAction {
            needs: None,
            leaves: one,
        },
    }
}

/// Returns whether the operations are linearizable, by trying all orders.
fn is_possible(ops: &[RegisterOp], value: RegisterValue) -> bool {
    let Some(first_end) = ops.iter().filter_map(|op| op.end).min() else {
        return true;
    };
    (0..ops.len()).any(|i| {
        let RegisterOp { action, begin, .. } = ops[i];
        let fits = action.needs.is_none_or(|needed| needed == value);
        fits && begin < first_end
            && is_possible(&[&ops[..i], &ops[i + 1..]].concat(), action.leaves)
    })
}

#[test]
fn small_histories_get_the_verdict_of_trying_all_orders() {
    let mut rng = RngStream::new(1, StreamPurpose::Generator);
    let mut possible = 0;
    const CASES: usize = 4_000;
    for _ in 0..CASES {
        let count = 1 + rng.index(6);
        let mut times: Vec<u32> = (0..2 * count as u32).collect();
        rng.shuffle(&mut times);
        let op = |times: &[u32]| {
            let end = (rng.below(4) > 0).then_some(times[0].max(times[1]));
            RegisterOp {
                action: action(&mut rng),
                begin: times[0].min(times[1]),
                end,
            }
        };
        let ops: Vec<RegisterOp> = times.chunks(2).map(op).collect();
        let expected = is_possible(&ops, RegisterValue::Nothing);
        assert_eq!(check(&ops, &mut Budget::new()).is_ok(), expected, "{ops:?}");
        possible += usize::from(expected);
    }
    assert!(
        (CASES / 10..CASES / 2).contains(&possible),
        "{possible} histories are linearizable"
    );
}

/// Generates the operations of `clients` clients on a correct register. Each takes effect at its invocation,
/// and up to `unanswered` get no reply.
fn register(
    rng: &mut RngStream,
    clients: usize,
    operations: usize,
    mut unanswered: usize,
) -> Vec<RegisterOp> {
    let (mut value, mut ops, mut running): (_, Vec<RegisterOp>, Vec<usize>) =
        (RegisterValue::Nothing, Vec::new(), Vec::new());
    for begin in (0..).step_by(2).take(operations) {
        if running.len() == clients {
            let ended = running.swap_remove(rng.index(clients));
            ops[ended].end = Some(begin + 1);
        }
        let mut action = action(rng);
        if action.needs == Some(action.leaves) {
            action = RegisterAction {
                needs: Some(value),
                leaves: value,
            };
        } else if unanswered > 0 && rng.below(50) == 0 {
            unanswered -= 1;
            ops.push(RegisterOp {
                action,
                begin,
                end: None,
            });
            continue;
        }
        if action.needs.is_none_or(|needed| needed == value) {
            value = action.leaves;
            running.push(ops.len());
            ops.push(RegisterOp {
                action,
                begin,
                end: None,
            });
        }
    }
    ops
}

#[test]
fn a_real_register_is_linearizable_until_a_read_is_wrong() {
    let mut rng = RngStream::new(2, StreamPurpose::Generator);
    for unanswered in [0, 8] {
        let mut ops = register(&mut rng, 6, 1_000, unanswered);
        assert_eq!(check(&ops, &mut Budget::new()), Ok(()));
        let never = RegisterValue::Int(7);
        let action = RegisterAction {
            needs: Some(never),
            leaves: never,
        };
        ops.push(RegisterOp {
            begin: u32::MAX - 1,
            end: Some(u32::MAX),
            action,
        });
        let problem = check(&ops, &mut Budget::new()).expect_err("nobody wrote 7");
        let NotLinearized::Impossible {
            number: u32::MAX,
            states,
        } = problem
        else {
            panic!("{problem:?}")
        };
        assert!(!states.is_empty());
    }
}

/// Sixty concurrent writes have too many orders to explore.
#[test]
fn a_check_that_would_take_too_long_gives_up() {
    let write = |number| RegisterAction {
        needs: None,
        leaves: RegisterValue::Int(i64::from(number)),
    };
    let concurrent = |writes: u32| {
        let op = |begin| RegisterOp {
            begin,
            end: Some(2 * writes - 1 - begin),
            action: write(begin),
        };
        // The full budget would take seconds to spend.
        check(&(0..writes).map(op).collect::<Vec<_>>(), &mut Budget(0))
    };
    assert_eq!(concurrent(5), Ok(()));
    assert_eq!(concurrent(60), Err(NotLinearized::TooManyOrders));
}
