#!/usr/bin/env python3
"""Tests the oracle on histories of two nodes."""

import unittest

from oracle import Harm, judge

PARTITION = "{:time 0, :type :info, :process :nemesis, :f :start-partition, :value nil}\n"


def broadcast(value: int, second: int, outcome: str = "ok") -> str:
    return "".join(
        f"{{:time {second * 10**9}, :type :{kind}, :process 0, :f :broadcast, :value {value}}}\n" for kind in ["invoke", outcome]
    )


def final_read(process: int, values: str, outcome: str = "ok") -> str:
    return "".join(
        f"{{:time 16000000000, :type :{kind}, :process {process}, :f :read, :value {value}, :final? true}}\n"
        for kind, value in [("invoke", "nil"), (outcome, values)]
    )


class OracleTest(unittest.TestCase):
    def assert_harm(self, expected: Harm, *events: str) -> None:
        finding = judge("".join(events), node_count=2)
        self.assertEqual(finding.harm, expected, finding.reason)

    def test_every_node_needs_a_correct_final_read(self) -> None:
        for name, read in {
            "lost value": final_read(1, "[]"),
            "null": final_read(1, "nil"),
            "invented value": final_read(1, "[1 7]"),
            "refused": final_read(1, "nil", "fail"),
            "never completed": final_read(1, "[1]").splitlines()[0],
            "second read of the other node": final_read(2, "[1]"),
        }.items():
            with self.subTest(name):
                self.assert_harm(Harm.BROKEN, broadcast(1, 0), final_read(0, "[1]"), read)

    def test_an_empty_history_is_broken(self) -> None:
        self.assert_harm(Harm.BROKEN)

    def test_early_refusals_duplicates_and_unacknowledged_values_are_correct(self) -> None:
        broadcasts = [broadcast(1, 0, "fail"), broadcast(2, 0, "fail"), broadcast(3, 2)]
        self.assert_harm(Harm.HARMLESS, *broadcasts, final_read(3, "[3 2 3]"), final_read(0, "[3]"))

    def test_only_faults_excuse_a_node_that_keeps_ignoring_requests(self) -> None:
        events = [broadcast(1, 0, "info"), broadcast(2, 5, "info"), final_read(0, "[]"), final_read(1, "[]")]
        self.assert_harm(Harm.BROKEN, *events)
        self.assert_harm(Harm.HARMLESS, PARTITION, *events)

    def test_refusals_after_the_startup_count_although_the_node_recovers(self) -> None:
        refusals = [broadcast(value, 2, "fail") for value in range(5)]
        ending = [broadcast(9, 3), final_read(0, "[9]"), final_read(1, "[9]")]
        self.assert_harm(Harm.BORDERLINE, refusals[0], *ending)
        self.assert_harm(Harm.BROKEN, *refusals, *ending)


if __name__ == "__main__":
    unittest.main()
