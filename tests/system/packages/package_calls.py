"""What each call of the packages for Python and Node does at one member, also when answers are lost or refuse."""

import os
import shutil
import signal
import time
from pathlib import Path

import search_path  # noqa: F401
from examples import WAIT_S
from http_calls import LARGEST, HttpTest
from member import main, read
from package_case import LANGUAGES, Driver, PackageTest, Scenarios
from relay import refusal
from wait import until

BYTES = bytes(range(256))
FUTURE = 4102444800  # 2100-01-01


def repeated(times):
    return {"hex": "78", "times": times}


class OneMember(PackageTest):
    count = 1

    def losing(self, count, lost=None):
        """A relay that passes on so many requests, but loses their answers."""
        def rule(request):
            answer = request.forward()
            if answer.status >= 300 or len(dropped) == count:
                return answer
            dropped.append(lost and lost())
            return None
        dropped = []
        return self.relay(self.member, rule)

    def ids(self, window):
        self.assertEqual(self.admin.ask("PUT", "/v1/ids", window).status, 200)


class Appends(OneMember):
    def test_bytes_and_attributes_come_back_unchanged(self):
        headers = [["a", BYTES], ["a", None], ["clog.note", b""], ["name: ü\r\n", b"1"]]

        def case(language):
            driver = self.driver(language)
            offsets = [driver.call("append", language, BYTES), driver.call("append", language, b""),
                       driver.call("append", language, "tea ×2", key=BYTES, headers=headers),
                       driver.call("append", language, None, key=""),
                       driver.call("append_batch", language, ["high", BYTES, {"value": "x", "headers": {"b": "ü"}}]),
                       driver.call("append", language, repeated(LARGEST), key="k")]
            self.assertEqual((offsets, driver.call("id_window")), ([0, 1, 2, 3, 4, 7], 300))
            records = driver.start("read", language).rest()
            self.assertEqual([[record[name] for name in ("value", "key", "headers")] for record in records], [
                [BYTES, None, []], [b"", None, []],
                ["tea ×2".encode(), BYTES, headers[:3] + [[headers[3][0].encode(), b"1"]]], [None, b"", []],
                [b"high", None, []], [BYTES, None, []], [b"x", None, [["b", "ü".encode()]]],
                [b"x" * LARGEST, b"k", []]])
            self.assertEqual(read(self.member.path(language, "records/0")), BYTES)
            self.admin.post(f"/v1/logs/{language}/records", b"", Clog_Headers="%ff=1", Clog_Producer_Time=str(FUTURE))
            record, = driver.start("read", language, start=8).rest()
            self.assertEqual((record["offset"], record["headers"], record["producer_time"]),
                             (8, [[b"\xff", b"1"]], FUTURE))
        self.in_both(case)

    def test_a_due_time_holds_a_job_back(self):
        def case(language):
            driver = self.driver(language)
            driver.call("append", language, "in an hour", due="1h")
            driver.call("append_batch", language, [{"value": "in 2100", "due": {"date": FUTURE}}, "now"])
            self.assertEqual(driver.start("work", language + "/workers").expect("job")["value"], b"now")
            self.assertEqual(driver.stop(), [])
            waiting = self.ask("GET", language, "/readers/workers/waiting").json["waiting"]
            self.assertEqual([row["why"] for row in waiting], ["due", "due"])
            self.assertRegex(waiting[1]["next"], "^2100-01-01T00:00:00")
        self.in_both(case)

    def test_an_id_makes_lost_answers_and_a_second_run_harmless(self):
        def case(language):
            self.assertEqual(self.driver(language, self.losing(2).url).call("append", language, "a"), 0)
            self.assertEqual(self.driver(language, self.losing(2).url).call("append_batch", language, ["b", "c"]), 1)
            for _ in range(2):
                self.assertEqual(self.driver(language).call("append", language, "d", id=' "ü" '), 3)
            self.assertEqual(self.values(language), [b"a", b"b", b"c", b"d"])
        self.in_both(case)

    def test_an_unknown_outcome_is_not_repeated_while_ids_are_off(self):
        def case(language):
            driver = self.driver(language, self.losing(1).url)
            self.assert_fails(driver.start("append", language, "first"), "UnknownOutcome", "MEMBER_FAILED")
            self.assertEqual([driver.call("append", language, "next"), driver.call("id_window")], [1, 0])
            self.assertIn("ids are off", driver.said())
            self.driver(language, self.losing(1).url).call("append", language, "twice", at_least_once=True)
            self.assertEqual(self.values(language), [b"first", b"next", b"twice", b"twice"])
            return driver

        self.ids("off")
        drivers = self.in_both(case)
        self.ids("on")
        for language, driver in drivers.items():
            self.assertEqual([driver.call("append", language, "on"), driver.call("id_window")], [4, 300])

    def test_nor_if_ids_are_turned_off_or_the_principal_changes_between_two_tries(self):
        def revoke():
            self.admin.ask("DELETE", "/v1/tokens/app")
            self.renew_token("other")

        for language in LANGUAGES:
            driver = self.driver(language, self.losing(1, lambda: self.ids("off")).url)
            failure = self.assert_fails(driver.start("append", language, "a", id="a-1"), "UnknownOutcome", "IDS_OFF")
            self.assertEqual(failure.id, "a-1")
            self.ids("on")
            driver = self.driver(language, self.losing(1, revoke).url)
            self.assert_fails(driver.start("append", language, "b"), "UnknownOutcome", "BAD_TOKEN")
            self.renew_token("app")
            self.admin.ask("DELETE", "/v1/tokens/other")
            driver = self.driver(language, self.losing(1, lambda: self.renew_token(language)).url)
            self.assertEqual(driver.call("append", language, "c"), 2)
            self.assertEqual(self.values(language), [b"a", b"b", b"c"])
            self.admin.ask("DELETE", "/v1/tokens/app")
            self.renew_token("app")

    def test_nor_once_the_id_may_have_left_the_window(self):
        def case(language):
            driver = self.driver(language, self.losing(1, lambda: driver.process.send_signal(signal.SIGUSR2)).url)
            self.assert_fails(driver.start("append", language, "a"), "UnknownOutcome", "MEMBER_FAILED")
        self.in_both(case)

    def test_a_member_without_once_gets_the_append_without_it(self):
        def as_before(request):
            request.path = request.path.replace("?once=", "?unheard_of=")
            return request.forward()

        def case(language):
            driver = self.driver(language, self.relay(self.member, as_before).url)
            self.assertEqual(driver.call("append", language, ""), 0)
            self.assertEqual(self.values(language), [b""])
        self.in_both(case)

    def test_refusals_have_names_and_come_without_a_retry(self):
        self.admin.create_log("capped")
        self.ask("PATCH", "capped", "/retention", '{"cap": "1MiB"}')
        until(lambda: self.admin.post("/v1/logs/capped/records", bytes(LARGEST)).status == 507)

        def case(language):
            driver = self.driver(language, timeout=10 ** 6)
            for name, *arguments in (("NO_SUCH_LOG", "nowhere", "x"), ("INVALID_REQUEST", "no name?", "x"),
                                     ("INVALID_REQUEST", "", "x"), ("CAP_REACHED", "capped", repeated(LARGEST)),
                                     ("TOO_LARGE", language, repeated(LARGEST + 1)),
                                     ("TOO_LARGE", language, repeated(13 << 20))):
                self.assert_fails(driver.start("append", *arguments), "Refused", name)
            self.assert_fails(driver.start("append", language, "x", due="600"), "Refused", "INVALID_DUE_TIME")
            self.assert_fails(driver.start("append_batch", language, []), "Refused", "INVALID_REQUEST")
            self.assert_fails(driver.start("read", language, start=1, follow=True), "Refused", "NO_RECORD_YET")
            self.assert_fails(driver.start("work", language + "/nobody", jobs=3), "Refused", "NO_SUCH_READER")
            self.assert_fails(driver.start("get", language, "k"), "Refused", "NOT_COMPACTED")
            self.assertEqual(driver.said(), "")
            self.assertEqual(self.values(language), [])
        self.in_both(case)

    def test_wrong_credentials_fail_without_a_retry(self):
        self.cert("init", self.member.folder + "/other", "--cluster", "other")

        def case(language):
            for name, options in (("BAD_TOKEN", {"token": "clog_" + "A" * 43}), ("NO_CREDENTIALS", {"token": "a\nb"}),
                                  ("NO_CREDENTIALS", {"token_file": "missing"}),
                                  ("CERTIFICATE_UNTRUSTED", {"ca_file": self.member.folder + "/other/ca.pem"})):
                driver = self.driver(language, f"https://{self.net}.1:7481", self.url(self.member), timeout=10 ** 6,
                                     **options)
                self.assert_fails(driver.start("append", language, "x"), "Refused", name)
            driver = self.driver(language, token_file=self.folder + "/worker")
            self.assert_fails(driver.start("append", language, "x"), "Refused", "TOKEN_LACKS_RIGHT")
        self.in_both(case)

    def test_a_token_that_has_worked_gets_time_to_be_replaced(self):
        drivers = self.in_both(self.driver)
        for language, driver in drivers.items():
            driver.call("append", language, "a")
        self.admin.ask("DELETE", "/v1/tokens/app")
        for language, driver in drivers.items():
            driver.start("append", language, "b")
            until(lambda: "BAD_TOKEN" in driver.said())
        self.renew_token("app")
        self.assertEqual([driver.expect("result") for driver in drivers.values()], [1, 1])
        self.admin.ask("DELETE", "/v1/tokens/app")
        self.in_both(lambda it: self.assert_fails(drivers[it].start("append", it, "c"), "Refused", "BAD_TOKEN"))

    def test_at_the_timeout_a_refusal_differs_from_an_unknown_outcome(self):
        nobody = f"https://{self.net}.1:7481"

        def case(language):
            driver = self.driver(language, nobody, timeout=2)
            self.assert_fails(driver.start("append", language, "x"), "Refused", "CONNECTION_REFUSED")
            self.assertEqual(driver.said().count("\n"), 1, "an outage is logged once")
            driver = self.driver(language, self.relay(self.member, lambda _: refusal(502)).url, timeout=5)
            self.assertTrue(self.assert_fails(driver.start("append", language, "x"), "UnknownOutcome", "", "502").id)
        self.in_both(case)

    def test_mistakes_are_errors_and_append_nothing(self):
        def case(language):
            driver, most = self.driver(language), {"python": 128, "node": 1024}[language]
            for cause, name, arguments, options in (
                    ("invalid name", "append", [language + "/keys", "x"], {}),
                    ("expected", "append", [language, 5], {}),
                    ("list of records", "append_batch", [language, "abc"], {}),
                    ("invalid id", "append", [language, "x"], {"id": "a\r\nClog-Key: b"}),
                    ("invalid id", "append", [language, "x"], {"id": ""}),
                    ("delay", "append", [language, "x"], {"delay": "1h"}),
                    ("tag", "put", [language, "k", "x"], {"tag": "1"}),
                    ("invalid tag", "put", [language, "k", "x"], {"if_tag": ""}),
                    ("LOG/READER", "work", [language], {}),
                    (f"1 to {most} jobs", "work", [language + "/workers"], {"jobs": most + 1}),
                    ("no members", "create", [], {"urls": ""}), ("invalid URL", "create", [], {"urls": "n1:8443"}),
                    ("needs https", "create", [], {"urls": ["http://n1.invalid:8080"]})):
                self.assert_fails(driver.start(name, *arguments, **options), "Mistake", "", cause)
            self.assertEqual(self.values(language), [])
        self.in_both(case)

    def test_a_crowd_shares_one_client(self):
        def case(language):
            self.driver(language).call("crowd", language, 1000)
            values = self.values(language)
            self.assertEqual((len(values), len(set(values))), (1000, 1000))
        self.in_both(case)


class Keys(OneMember):
    def setUp(self):
        super().setUp()
        for language in LANGUAGES:
            self.ask("PUT", language, "/compact", "true")

    def test_keys_have_any_bytes_and_conditions(self):
        def case(log):
            driver = self.driver(log)
            for key in BYTES, "", "..", "a b+c%20/d?e&f#":
                self.assertIsNone(driver.call("get", log, key))
                first = driver.call("put", log, key, BYTES, if_tag=None)
                self.assert_fails(driver.start("put", log, key, "x", if_tag=None), "Refused", "VERSION_MISMATCH")
                entry = driver.call("get", log, key)
                self.assertEqual((entry["key"], entry["value"], entry["tag"]), (os.fsencode(key), BYTES, first))
                second = driver.call("put", log, key, "", if_tag=first)
                self.assert_fails(driver.start("put", log, key, "x", if_tag=first), "Refused", "VERSION_MISMATCH")
                self.assert_fails(driver.start("delete", log, key, if_tag=first), "Refused", "VERSION_MISMATCH")
                self.assertEqual(driver.call("get", log, key)["value"], b"")
                driver.call("delete", log, key, if_tag=second)
                self.assert_fails(driver.start("put", log, key, "x", if_tag=second), "Refused", "NO_SUCH_KEY")
                driver.call("put", log, key, "x")
                driver.call("delete", log, key)
                self.assertIsNone(driver.call("get", log, key))
        self.in_both(case)

    def test_a_lost_answer_undoes_no_other_change_and_is_no_refusal(self):
        def case(log):
            driver = self.driver(log, self.losing(1, lambda: self.ask("PUT", log, "/keys/k", "theirs")).url)
            self.assert_fails(driver.start("put", log, "k", "ours"), "UnknownOutcome", "MEMBER_FAILED")
            entry = self.driver(log).call("get", log, "k")
            self.assertEqual(entry["value"], b"theirs")
            driver = self.driver(log, self.losing(1).url).start("put", log, "k", "ours", if_tag=entry["tag"])
            self.assert_fails(driver, "UnknownOutcome", "VERSION_MISMATCH")
        self.in_both(case)


class Workers(OneMember):
    def deliver(self, log, settings):
        self.admin.create_log(log + "-failed")
        self.ask("PUT", log, "/readers/workers/delivery", f"in_flight=8 {settings} dead_letter={log}-failed")

    def letters(self, log):
        records = self.driver(log).start("read", log + "-failed").rest()
        return {record["value"].decode(): [dict(record["headers"])[f"clog.{name}"].decode()
                                           for name in ("attempts", "reason")] for record in records}

    def test_a_job_of_three_timeouts_runs_once(self):
        gate = self.gate()

        def start(language):
            self.deliver(language, "timeout=4s retry=10ms attempts=2")
            self.fill(language, [f"wait {gate.name}"])
            worker = self.driver(language).start("work", language + "/workers", jobs=2)
            worker.expect("job")
            self.fill(language, [f"block {gate.name}"])  # in Node, the event loop
            worker.expect("job")
            return worker

        workers = self.in_both(start)
        self.deliver("go", "timeout=4s retry=10ms attempts=3")
        self.fill("go", ["nobody renews this"])
        until(lambda: self.ask("POST", "go", "/readers/workers/take?wait=1") and self.reader("go", "lag") == 0, WAIT_S)
        gate.close()
        for language, worker in workers.items():
            self.await_lag(language, 0)
            self.assertEqual((worker.stop(), self.letters(language)), ([], {}))

    def test_a_short_timeout_does_not_cut_the_wait_for_a_job(self):
        def case(language):
            statuses = []
            relay = self.relay(self.member, lambda it: statuses.append((answer := it.forward()).status) or answer)
            worker = self.driver(language, relay.url, timeout=0.5).start("work", language + "/workers")
            until(lambda: 204 in statuses, WAIT_S)
            self.assertEqual((worker.stop(), worker.said()), ([], ""))
        self.in_both(case)

    def test_poison_jobs_become_dead_letters_and_the_others_go_on(self):
        poison = ["raise " + "x" * 170 + "\0" + "👍" * 5000, "exit bye", "dead no such shop"]

        def case(language):
            self.deliver(language, "retry=10ms attempts=3")
            self.fill(language, [*poison, "later mailbox full", "again"])
            self.admin.post(f"/v1/logs/{language}/records", b"ok \xff", Clog_Key="k", Clog_Headers="a=" + "b" * 4000)
            worker = self.driver(language).start("work", language + "/workers")
            jobs = [worker.expect("job") for _ in range(11)]
            self.await_lag(language, 1)
            self.assertEqual(worker.stop(), [])
            self.assertEqual([sum(job["offset"] == offset for job in jobs) for offset in range(6)], [3, 3, 1, 1, 2, 1])
            self.assertIn([b"ok \xff", b"k", [["a", b"b" * 4000]]],
                          [[job["value"], job["key"], job["headers"]] for job in jobs])
            letters = self.letters(language)
            for value, pattern in zip(poison, ("3 .*Error: xxx", "3 .*bye", "1 no such shop$")):
                self.assertRegex(" ".join(letters[value]), pattern)
            later, = self.ask("GET", language, "/readers/workers/waiting").json["waiting"]
            self.assertEqual((later["offset"], later["attempts"], later["reason"]), (3, 1, "mailbox full"))
        self.in_both(case)

    def test_a_hung_handler_fails_at_the_limit_and_the_worker_goes_on(self):
        gate = self.gate()

        def case(language):
            self.deliver(language, "timeout=1h attempts=1")
            self.fill(language, [f"wait {gate.name}", "async"])
            worker = self.driver(language).start("work", language + "/workers", limit=4)
            self.assertEqual([worker.message()[0] for _ in range(3)], ["job", "job", "awaited"])
            self.await_lag(language, 0)
            self.assertEqual(worker.stop(), [])
            (_, reason), = self.letters(language).values()
            self.assertIn("the handler did not finish within 4 s", reason)
        self.in_both(case)

    def test_sigterm_finishes_the_running_jobs_and_a_second_one_does_not(self):
        def catches_sigterm(worker):
            status = read(f"/proc/{worker.process.pid}/status")
            return int(status.split(b"SigCgt:")[1].split()[0], 16) >> (signal.SIGTERM - 1) & 1

        def case(language):
            for offset in 0, 2:
                gate = self.gate()
                self.fill(language, [f"wait {gate.name}"] * 2)
                worker = self.driver(language).start("work", language + "/workers", jobs=2)
                self.assertCountEqual([worker.expect("job")["offset"] for _ in range(2)], [offset, offset + 1])
                worker.process.terminate()
                until(lambda: not catches_sigterm(worker))
                if offset == 0:
                    gate.close()
                    self.assertEqual((worker.rest(), self.reader(language, "lag")), ([], 0))
            worker.process.terminate()
            self.assertEqual(worker.process.wait(WAIT_S), -signal.SIGTERM)
        self.in_both(case)

    def test_the_program_can_stop_a_worker_and_a_removed_queue_ends_it(self):
        def case(language):
            self.fill(language, ["ok", "ok"])
            worker = self.driver(language)
            self.assertEqual(len(worker.start("work", language + "/workers", stopped=True).rest()), 1)
            self.assertEqual(self.reader(language, "lag"), 1)
            worker.start("work", language + "/workers").expect("job")
            self.await_lag(language, 0)
            until(lambda: self.admin.ask("DELETE", f"/v1/logs/{language}/readers/workers").status == 200)
            self.assertIn(worker.failure().name, ("READER_REMOVED", "NO_SUCH_READER"))
        self.in_both(case)


class Reads(Scenarios, HttpTest):
    """Without TLS or a token, as with dev/run."""

    COUNT = 400  # of 64 KiB, which is more than the sockets hold

    def begin(self, **options):
        """Reads that are in the middle of their log."""
        self.door.post("/v1/records", b"first")
        for _ in range(self.COUNT):
            self.door.post("/v1/records", bytes(64 << 10))
        drivers = self.in_both(lambda language: self.driver(language).start("read", "log", **options))
        self.assertEqual([driver.expect("record")["value"] for driver in drivers.values()], [b"first"] * 2)
        return drivers

    def driver(self, language, **options):
        return Driver(self, language, ["http://" + self.address], **options)

    def offsets_until_failure(self, driver, name):
        offsets = []
        with self.assertRaisesRegex(Exception, f"'Refused', '{name}'"):
            while True:
                offsets.append(driver.expect("record")["offset"])
        return offsets

    def test_a_read_begins_at_an_offset_or_a_time(self):
        self.door.post("/v1/lines", b"a\nb\nc\n")

        def case(language):
            driver = self.driver(language)
            for options, offsets in (({}, [0, 1, 2]), ({"start": 2}, [2]), ({"start": 3}, []), ({"since": "now"}, []),
                                     ({"since": "1h"}, [0, 1, 2]), ({"since": {"date": time.time() + 600}}, []),
                                     ({"since": {"date": time.time() - 3600}}, [0, 1, 2])):
                self.assertEqual([one["offset"] for one in driver.start("read", "log", **options).rest()], offsets)
        self.in_both(case)

    def test_a_range_resumes_after_a_crash_and_keeps_its_end(self):
        drivers = self.begin()
        self.door.post("/v1/records", b"too late")
        self.member.kill()
        self.member.start()
        for offsets in self.in_both(lambda language: [one["offset"] for one in drivers[language].rest()]).values():
            self.assertEqual(offsets, list(range(1, self.COUNT + 1)))

    def test_a_damaged_record_is_named_and_never_skipped(self):
        for value in b"sound", b"to be damaged", b"later", b"last":
            self.door.post("/v1/records", value)
        self.member.stop()
        for path in filter(Path.is_file, Path(self.member.data).rglob("*")):
            if (position := path.read_bytes().find(b"to be damaged")) >= 0:
                with open(path, "r+b") as file:
                    os.pwrite(file.fileno(), b"X", position)
        self.member.start()

        def case(language):
            follower = self.driver(language).start("read", "log", follow=True)
            driver = self.driver(language, timeout=10).start("read", "log")
            self.assertNotIn(2, self.offsets_until_failure(driver, "RECORD_DAMAGED"))
            until(lambda: "RECORD_DAMAGED" in follower.said(), WAIT_S)
            self.assertIsNone(follower.process.poll())
        self.in_both(case)

    def test_a_read_that_reaches_no_member_is_an_error(self):
        drivers = self.in_both(lambda language: self.driver(language, timeout=1))
        self.member.kill()
        self.in_both(lambda language: self.assert_fails(drivers[language].start("read", "log"), "Refused",
                                                        "CONNECTION_REFUSED"))

    def test_a_trim_is_an_error_in_a_range_and_in_a_tail(self):
        self.door.post("/v1/records", b"old")
        followers = self.in_both(lambda language: self.driver(language).start("read", "log", follow=True))
        self.in_both(lambda language: followers[language].expect("record"))
        ranges = self.begin(start=1)
        self.door.ask("DELETE", f"/v1/records?below={self.COUNT + 1}")
        for drivers, first in (followers, 1), (ranges, 2):
            for offsets in self.in_both(lambda it: self.offsets_until_failure(drivers[it], "TRIMMED")).values():
                self.assertEqual(offsets, list(range(first, first + len(offsets))))

    def test_a_recreated_log_or_a_replaced_cluster_is_an_error(self):
        def follow(log):
            self.door.post(f"/v1/logs/{log}/records", b"old")
            drivers = self.in_both(lambda language: self.driver(language).start("read", log, follow=True))
            self.in_both(lambda language: drivers[language].expect("record"))
            for driver in drivers.values():
                driver.process.send_signal(signal.SIGSTOP)
            return drivers.values()

        def expect(drivers, log, name):
            self.door.post(f"/v1/logs/{log}/lines", b"new\nnew\n")
            for driver in drivers:
                driver.process.send_signal(signal.SIGCONT)
                self.assertEqual(self.offsets_until_failure(driver, name), [])

        self.door.create_log("orders")
        drivers = follow("orders")
        self.door.remove_log("orders")
        self.door.create_log("orders")
        expect(drivers, "orders", "LOG_REMOVED")
        drivers = follow("log")
        self.member.stop()
        shutil.rmtree(self.member.data)
        self.member.start()
        expect(drivers, "log", "OTHER_CLUSTER")

    def test_a_restart_between_two_calls_leaves_no_doubt(self):
        drivers = self.in_both(self.driver)
        self.in_both(lambda language: drivers[language].call("put", "log", language, "before"))
        self.member.stop()
        self.member.start()
        self.in_both(lambda language: drivers[language].call("put", "log", language, "after"))
        self.assertEqual(self.next(), 4)


if __name__ == "__main__":
    main()
