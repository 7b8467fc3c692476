"""The dashboard shows queues without workers, and the members' memory. CLOG_PICTURES names a folder for pictures."""

import search_path  # noqa: F401
import member
from dashboard_case import WIDTHS, DashboardTest
from wait import until

NO_WORKER = "no\u00a0worker"
QUEUE_LOGS_MAX = 20  # as in the page's scripts


class Queues(DashboardTest):
    count = 1

    def setUp(self):
        super().setUp()
        self.http = self.door(self.member)

    def create(self, log, jobs=1, delivery="in_flight=4"):
        self.http.create_log(log)
        reader = f"/v1/logs/{log}/readers/send"
        self.http.ask("PUT", reader)
        if delivery:
            self.assertEqual(self.http.ask("PUT", reader + "/delivery", delivery).status, 200)
        if jobs:
            self.assertEqual(self.http.post(f"/v1/logs/{log}/lines", "job\n" * jobs, "text/plain").status, 201)
        return reader

    def has_problems(self, problems):
        until(lambda: {row[0]: row[-1] for row in self.rows("#logs tbody") if row[-1] != "–"} == problems, 30,
              f"the problems are {problems}")

    def test_a_queue_with_jobs_and_no_worker_is_a_problem(self):
        mail = self.create("mail", 3)
        self.create("empty", 0)
        self.create("plain", delivery=None)
        self.http.ask("PUT", self.create("paused") + "/paused", "true")
        self.http.ask("POST", self.create("busy", 2) + "/take?lease=600")
        self.open(self.member)
        self.has_problems({"mail": NO_WORKER, "paused": "1\u00a0paused"})
        self.shows("#queues-count", "4 queues; 1 with jobs and no worker")
        self.assertEqual([row[0] for row in self.rows("#queues tbody") if NO_WORKER in row[0]],
                         ["mail/send " + NO_WORKER])
        self.shows("#health", "ok")
        self.inspect("no-worker")
        for page, table in (("#log=mail", "#readers"), ("#topic=mail", "#groups")):
            self.open(self.member, "/ui" + page)
            self.shows(table, NO_WORKER)
            self.inspect("no-worker-" + table[1:])
        self.open(self.member, "/ui#")
        self.shows("#queues", NO_WORKER)
        self.http.ask("POST", mail + "/take?lease=600")
        self.has_problems({"paused": "1\u00a0paused"})

    def test_the_reader_of_history_is_a_problem_only_when_it_is_overdue(self):
        self.create("mail", 0)
        self.http.ask("PUT", "/v1/logs/mail/readers/clog.history")
        answer = self.http.post("/v1/logs/mail/lines", "job", "text/plain", Clog_Headers="clog.due=1h")
        self.assertEqual(answer.status, 201)
        self.open(self.member)
        self.shows("#queues-count", "1 queue; 1 with jobs and no worker")
        self.open(self.member, "/ui#log=mail")
        self.assertNotIn("overdue", self.shows("#readers", "clog.history"))
        self.browser.run("""const real = window.fetch;
          window.fetch = async (url, options) => {
            const answer = await real(url, options);
            if (!url.endsWith('/readers')) return answer;
            return new Response((await answer.text()).replace(/"age_ms":\\d+/g, '"age_ms":93600001'), answer);
          }""")
        self.assertEqual(self.shows("#readers", "overdue").count("overdue"), 1)

    def test_dead_letters_need_no_worker(self):
        self.http.create_log("failed")
        mail = self.create("mail", delivery="attempts=5 dead_letter=failed")
        for redrive in (True, False):
            receipt = self.http.ask("POST", mail + "/take?lease=600").headers["Clog-Receipt"]
            self.http.post(f"{mail}/fail?receipt={receipt}", '{"final":true}', "application/json")
            until(lambda: self.http.get(mail).json["dead"] == 1, what="the job is a dead letter")
            if redrive:
                self.assertEqual(self.http.post(mail + "/redrive", "{}", "application/json").status, 200)
        self.create("other")
        self.open(self.member)
        self.has_problems({"other": NO_WORKER, "failed dead\u00a0letters": "1\u00a0dead"})

    def test_queues_beyond_the_tables_page_are_counted_a_few_at_a_time(self):
        shown, total = 10, 10 + 2 * QUEUE_LOGS_MAX + 1
        for n in range(total):
            self.create(f"q{n}")
        self.open(self.member)
        self.browser.run("""const real = window.fetch;
          window.polls = [];
          window.fetch = (url, options) => {
            if (url === '/v1/queues') polls.push(0);
            if (url.endsWith('/readers') && polls.length) polls[polls.length - 1]++;
            return real(url, options);
          }""")
        self.shows("#queues-count", f"{total} queues; {total} with jobs and no worker")
        self.assertEqual(self.browser.run("return Math.max(...polls)"), shown + QUEUE_LOGS_MAX)


class Members(DashboardTest):
    def add_member(self, number, *more):
        return super().add_member(number, "--memory", "none" if number == 1 else f"{number}GiB", *more)

    def memory(self, one):
        members = self.door(one).get("/v1/members?memory=true").json["members"]
        return {row["name"]: (row["memory_bytes"], row["memory_limit_bytes"]) for row in members}

    def test_memory_is_shown_and_the_table_stays_readable_when_a_member_is_down(self):
        for one in self.members:
            until(lambda: all(used for used, _ in self.memory(one).values()), 20, "all have reported their memory")
            self.assertEqual([self.memory(one)[name][1] for name in ("n1", "n2", "n3")], [None, 2 << 30, 3 << 30])
        self.assertNotIn(b"memory", self.door(self.member).get("/v1/members").body)
        self.open(self.member)
        self.shows("#members", "no limit", "of 2,048\u00a0MiB", "of 3,072\u00a0MiB")
        for row in self.rows("#members"):
            self.assertRegex(row[3], r"^[1-9][\d,]*\u00a0MiB\n")

        self.members[2].kill()
        self.assertNotIn("3,072", self.shows("#members", "unreachable", "last seen at"))
        self.assertEqual(self.memory(self.member)["n3"], (None, None))
        self.inspect("member-down")
        # No text needs more than two lines, and none is wider than its cell.
        for width in (1280, *WIDTHS):
            self.emulate("light", width)
            self.assertEqual(self.browser.run("""return [...document.querySelectorAll('#members div')].filter(text =>
              text.offsetHeight > 2.5 * parseFloat(getComputedStyle(text).lineHeight) ||
              text.scrollWidth > text.parentNode.clientWidth).map(text => text.innerText)"""), [], width)
        self.emulate("light", 1280)

        # A proxy chooses an older member, which refuses the parameter.
        self.browser.run("const real = window.fetch;"
                         "window.fetch = (url, options) => real(url.replace('?memory=', '?unknown='), options)")
        until(lambda: [row[3:] for row in self.rows("#members")] == [["unknown"], ["unknown"], []], 20,
              "the memory is unknown")


if __name__ == "__main__":
    member.main()
