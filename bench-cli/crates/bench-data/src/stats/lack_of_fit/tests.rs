use super::*;

/// A made-up sweep: three runs at each timeout, about y = x + 200.
pub const SWEEP: [(f64, f64); 18] = [
    (50.0, 251.0),
    (50.0, 262.0),
    (50.0, 247.0),
    (100.0, 301.0),
    (100.0, 309.0),
    (100.0, 290.0),
    (200.0, 412.0),
    (200.0, 398.0),
    (200.0, 405.0),
    (400.0, 603.0),
    (400.0, 590.0),
    (400.0, 611.0),
    (600.0, 815.0),
    (600.0, 800.0),
    (600.0, 793.0),
    (800.0, 1002.0),
    (800.0, 1011.0),
    (800.0, 985.0),
];

/// Returns `SWEEP` with its last timeout moved off the line.
fn bent() -> Vec<(f64, f64)> {
    SWEEP
        .into_iter()
        .map(|(x, y)| if x == 800.0 { (x, y + 300.0) } else { (x, y) })
        .collect()
}

fn close(actual: f64, expected: f64, digits: f64) {
    assert!(
        ((actual - expected) / expected).abs() < digits,
        "{actual} is not {expected}"
    );
}

/// R: `anova(lm(y ~ x), lm(y ~ factor(x)))`
#[test]
fn the_test_matches_r() {
    let test = LackOfFit::test(&SWEEP, &Line::fit(&SWEEP).unwrap()).unwrap();
    close(test.f, 0.13380629430804516, 1e-9);
    close(test.p, 0.9668267050029707, 1e-9);
    assert_eq!(test.degrees_of_freedom, (4, 12));
    assert!(test.accepts());
    let bent = bent();
    let test = LackOfFit::test(&bent, &Line::fit(&bent).unwrap()).unwrap();
    close(test.f, 253.7601534647372, 1e-9);
    close(test.p, 1.7631467654774177e-11, 1e-6);
    assert!(!test.accepts());
}

#[test]
fn a_bend_too_small_to_matter_is_none() {
    // With noise of only 0.01, even a bend of 0.3 % is significant.
    let points: Vec<(f64, f64)> = (1..=4)
        .flat_map(|x| [-0.01, 0.01].map(|noise| (f64::from(x), f64::from(x) * 100.0 + noise)))
        .map(|(x, y)| if x == 4.0 { (x, y + 2.0) } else { (x, y) })
        .collect();
    let test = LackOfFit::test(&points, &Line::fit(&points).unwrap()).unwrap();
    assert!(test.p < 1e-6 && test.accepts(), "{test:?}");
}

#[test]
fn without_repetitions_there_is_no_test() {
    let single: Vec<(f64, f64)> = SWEEP.into_iter().step_by(3).collect();
    assert_eq!(LackOfFit::test(&single, &Line::fit(&single).unwrap()), None);
    let equal = [(1.0, 1.0), (1.0, 1.0), (2.0, 2.5), (3.0, 3.0)];
    assert_eq!(LackOfFit::test(&equal, &Line::fit(&equal).unwrap()), None);
}

/// Tests the line through three runs at each of x = 1 to 6, which lie `bend` above or below y = 100 x.
fn judged(bend: f64, noise: f64) -> (Line, LackOfFit) {
    let means = (1..=6)
        .zip([1.0, 0.0, -1.0, -1.0, 0.0, 1.0])
        .map(|(x, side)| (f64::from(x), side * bend));
    let points: Vec<(f64, f64)> = means
        .flat_map(|(x, off)| [-noise, 0.0, noise].map(|noise| (x, 100.0 * x + off + noise)))
        .collect();
    let line = Line::fit(&points).unwrap();
    (line, LackOfFit::test(&points, &line).unwrap())
}

#[test]
fn a_small_bend_is_linear_however_significant() {
    let (line, test) = judged(14.0, 0.1);
    close(line.r_squared, 0.9955, 1e-4);
    close(test.share(&line), 0.00446, 1e-2);
    assert!(test.p < 1e-9 && test.is_linear(&line), "{test:?}");
}

#[test]
fn a_large_bend_is_not_excused_by_noise_but_noise_alone_is_no_bend() {
    let (line, test) = judged(55.0, 45.0);
    close(line.r_squared, 0.90, 1e-2);
    assert!(test.p > SIGNIFICANCE && !test.is_linear(&line), "{test:?}");
    let (line, test) = judged(0.0, 70.0);
    assert!(line.r_squared < 0.91 && test.is_linear(&line), "{test:?}");
}
