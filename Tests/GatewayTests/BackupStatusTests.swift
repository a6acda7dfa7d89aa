import Delivery
import Diagnosis
import Gateway
import Ledger
import Records
import Testing

@Suite struct BackupStatusTests {
    private var book: BackupBook = .init()

    private func time(_ day: Double) -> Timestamp {
        Timestamp(microseconds: Int64((20_000 + day) * 86_400e6))
    }

    private mutating func run(
        _ day: Double, _ trigger: BackupReport.Trigger, to directory: String = "/a",
        keep: UInt16 = 0, fails: Bool = false
    ) {
        var success = BackupReport.Success()
        success.keep = keep
        let report = BackupReport(
            host: "db", directory: directory, trigger: trigger, time: time(day),
            result: fails ? .failed(reason: "full") : .succeeded(success))
        book.apply(.report(report))
    }

    private func status(_ day: Double, upgraded: Double? = nil) -> ClusterView {
        var (view, oldest) = (ClusterView(), RetentionView.Event())
        oldest.recordedAt = time(0)
        view.retention = RetentionView()
        view.retention?.oldestEvent = oldest
        view.backups = BackupStatus.view(book, now: time(day))
        view.backups?.recordedSince = upgraded.map(time)
        view = ClusterExamination(view, now: time(day)).response
        view.findings.removeAll { !$0.name.hasPrefix("backup-") }
        return view
    }

    private func found(_ day: Double) -> [String] { status(day).findings.map(\.name) }

    @Test(arguments: [(1.0 / 24, 1.6), (1, 1.6), (7, 7.6)])
    mutating func `a job is late only once it has stopped`(gap: Double, late: Double) {
        for number in 0..<100 {
            run(Double(number) * gap, .script)
            #expect(found(Double(number + 1) * gap + 0.1) == [])
        }
        #expect(found(99 * gap + late) == ["backup-late"])
    }

    @Test mutating func `weekends are learned, and one outage is not`() {
        for day in 0..<60 {
            #expect(day < 15 || found(Double(day)) == [])
            if day % 7 < 5 { run(Double(day), .service) }
        }
        run(100, .service)
        #expect(found(103.6) == ["backup-late"])
    }

    @Test(arguments: 1...5, [BackupReport.Trigger.service, .script])
    mutating func `an early outage is not learned`(runs: Int, trigger: BackupReport.Trigger) {
        for day in 0..<runs { run(Double(day), trigger) }
        run(30, trigger)
        #expect(found(trigger == .service ? 31.6 : 37.6) == ["backup-late"])
    }

    @Test mutating func `a backup by hand is late only while there is no other`() {
        run(0, .terminal, to: "/once")
        run(0, .terminal, to: "/typo", fails: true)
        #expect(found(7) == [] && found(8) == ["backup-late"])
        run(8, .service)
        #expect(found(9) == [])
    }

    @Test mutating func `a failed job is retired only once another has run`() {
        run(0, .script)
        run(1, .script, fails: true)
        #expect(status(1).findings.map { $0.meaning.contains("retire-backup") } == [false])
        run(2, .script, to: "/b")
        #expect(status(2).findings.map { $0.meaning.contains("retire-backup") } == [true])
    }

    @Test mutating func `a directory that the service has left is to be retired`() {
        run(0, .service)
        run(1, .service, to: "/b")
        #expect(status(2).findings.map(\.command) == ["daybook retire-backup db:/a"])
    }

    @Test(arguments: [false, true])
    mutating func `a replaced host's backups are missed only if they left it`(uploads: Bool) {
        func late(on day: Double, after hosts: String...) -> [String?] {
            for host in hosts {
                var success = BackupReport.Success()
                (success.isOnServerDisk, success.isUploaded) = (true, uploads && host == "db1")
                let report = BackupReport(
                    host: host, directory: "/a", trigger: .service, time: time(day),
                    result: .succeeded(success))
                book.apply(.report(report))
            }
            var view = status(day)
            (view.isServe, view.nodes) = (true, Array(repeating: NodeView(), count: 3))
            let findings = ClusterExamination(view, now: time(day)).findings
            return findings.filter { $0.name == "backup-late" }.map(\.host)
        }
        #expect(late(on: 0, after: "db1", "db2", "db3") == [])
        #expect(late(on: 2, after: "db2", "db3") == ["db1"])
        #expect(late(on: 3, after: "db2", "db3", "db4") == (uploads ? ["db1"] : []))
        #expect(late(on: 5, after: "db2", "db4").contains("db3"))
    }

    @Test mutating func `a backup under a wrong clock hides nothing`() {
        run(400, .service)
        #expect(found(1) == ["backup-late"])
        run(1, .service)
        #expect(found(2) == [] && found(3) == ["backup-late"])
    }

    @Test func `an upgraded cluster has a night for its first record`() {
        let next = status(101, upgraded: 100)
        #expect(
            next.findings == [] && next.backups?.advice.first?.contains("since the upgrade") == true
        )
        #expect(status(102, upgraded: 100).findings.map(\.name) == ["backup-missing"])
    }

    @Test mutating func `a host that was off gets an hour before the message`() {
        run(0, .service)
        for (day, count) in [(7.01, 0), (7.05, 1)] {
            var sample = FindingSample(status(day).findings, hasLeader: true)
            sample.allowForBackups(status(day).backups, startedAt: time(7), now: time(day))
            #expect(sample.findings.count == count)
        }
    }

    @Test mutating func `erased events stay for as many nights as backups are kept`() {
        run(0, .service, keep: 14)
        #expect(status(0).backups?.erasureNote?.contains("db:/a until about 2024-10-18") == true)
    }

    @Test mutating func `no number of reports displaces a regular destination`() {
        run(0, .service)
        for number in 0..<100 { run(1, number < 50 ? .script : .service, to: "/\(number)") }
        #expect(book.rows.count == BackupBook.limit && book.rows[0].isAt("db:/a"))
    }
}
