use super::*;
use crate::examples::example;

#[test]
fn a_run_that_failed_has_no_latency_to_fit() {
    let failed = example(100, 1).with(|record| record.measured.status = Status::LostValues);
    assert_eq!(failed.latency(Quantile::Max), None);
    assert_eq!(
        example(100, 1).latency(Quantile::Max),
        Some(Duration::from_millis(301))
    );
}
