import Bytes
import Records
import Testing

@testable import Ledger

/// How applications write times, and what gateways noticed of it.
@Suite struct ApplicationSettingsTests {
    private static let time = DirectoryTests.time(1)

    private static func directory() -> Directory {
        var directory = DirectoryTests.founded()
        directory.raise()
        return directory
    }

    private static func change(
        _ slug: String = "planox2", name: String? = nil,
        order: TimeConventions.DateOrder? = nil, zone: String? = nil
    ) -> DirectoryCommand.Change {
        var change = ApplicationChange(slug: slug)
        (change.name, change.dateOrder, change.timeZone) = (name, order, zone)
        return .directory(.updateApplication(change))
    }

    private static func make(_ change: DirectoryCommand.Change, in directory: inout Directory) {
        let fits = directory.apply(change, at: time)
        #expect(fits, "\(change)")
    }

    private static func doubt(
        _ host: String, _ setting: SettingWarning.Setting = .dateOrder, of application: String,
        in directory: Directory
    ) -> SettingWarning {
        SettingWarning(
            application: application, host: host, setting: setting,
            times: directory.application(application)?.times ?? TimeConventions(),
            minutesAhead: setting == .timeZone ? 60 : 0)
    }

    private static func report(_ doubts: SettingWarning...) -> DirectoryCommand.Change {
        .directory(.mail(.reports(doubts.map { .doubt($0) })))
    }

    // MARK: Settings

    @Test func `what a change does not name stays`() throws {
        var directory = Self.directory()
        let first = try #require(directory.application("planox2"))
        #expect(first.times == TimeConventions() && first.times.timeZone == "UTC")
        Self.make(Self.change(zone: "Europe/Vienna"), in: &directory)
        Self.make(Self.change(order: .dayFirst), in: &directory)
        Self.make(.directory(.renameApplication(slug: "planox2", name: "X")), in: &directory)
        let row = try #require(directory.application("planox2"))
        #expect(row.times.timeZone == "Europe/Vienna" && row.times.dateOrder == .dayFirst)
        #expect(row.name == "X" && row.number == first.number)
        #expect(directory.application("planoorder")?.times == TimeConventions())
        Self.make(Self.change(name: "Y"), in: &directory)
        #expect(directory.application("planox2")?.times == row.times)
        #expect(directory.application("planox2")?.name == "Y")
    }

    @Test func `a state and what gateways hear have the settings, older forms have none`() throws {
        var directory = Self.directory()
        Self.make(Self.change(order: .yearFirst, zone: "Asia/Kolkata"), in: &directory)
        Self.make(
            Self.report(Self.doubt("h", .timeZone, of: "planox2", in: directory)), in: &directory)
        #expect(directory.doubts.count == 1)
        #expect(try Directory(whole: directory.whole.span) == directory)
        for format in [StateFormat.rules, .removals] {
            var bytes: [UInt8] = []
            directory.append(to: &bytes, format: format)
            var cursor = ByteCursor(0..<bytes.count)
            let read = try Directory(&cursor, bytes.span, format: format)
            #expect(cursor.remaining == 0)
            let times = read.application("planox2")?.times
            #expect(times?.timeZone == (format == .rules ? "UTC" : "Asia/Kolkata"))
        }
    }

    @Test func `applications' administrators change their own settings`() throws {
        func objection(_ directory: Directory, _ change: DirectoryCommand.Change, by id: TokenID)
            -> DirectoryObjection?
        {
            do throws(DirectoryObjection) {
                try directory.judge(change, author: id, application: "planox2", at: Self.time)
                return nil
            } catch {
                return error
            }
        }
        var new = Self.directory()
        #expect(objection(new, Self.change(zone: "UTC"), by: TokenID(1)) == nil)
        #expect(objection(new, Self.change("x"), by: TokenID(1)) == .unknownApplication)
        let user = DirectoryTests.user(40, "40@example.com") {
            $0.records = .employee
            $0.roles = [RoleAssignment(application: "planox2", role: "administrator")]
        }
        Self.make(.directory(.createUser(user)), in: &new)
        Self.make(.directory(.createSession(DirectoryTests.session(140, of: 40))), in: &new)
        #expect(objection(new, Self.change(zone: "UTC"), by: TokenID(140)) == nil)
        #expect(
            objection(new, Self.change("planoorder", zone: "UTC"), by: TokenID(140)) == .permission)
    }

    // MARK: Doubts

    @Test func `a doubt is told once, until its setting is changed or confirmed`() throws {
        var directory = Self.directory()
        let order = Self.doubt("fms-01", of: "planox2", in: directory)
        let zone = Self.doubt("fms-01", .timeZone, of: "planox2", in: directory)
        Self.make(Self.report(order, zone, order), in: &directory)
        Self.make(Self.report(order), in: &directory)
        #expect(directory.doubts.map(\.doubt) == [order, zone])
        #expect(directory.mail.notifications.map(\.state) == [.wrongSetting, .wrongSetting])
        #expect(directory.mail.unreadCount == 2)
        #expect(!directory.isNews(.doubt(order), at: Self.time))

        Self.make(Self.change(order: .monthFirst), in: &directory)
        #expect(directory.doubts.map(\.doubt) == [zone])
        #expect(directory.mail.unreadCount == 1)
        // It is still so: it is told again.
        #expect(directory.isNews(.doubt(order), at: Self.time))
        Self.make(Self.change(order: .dayFirst, zone: "Europe/Vienna"), in: &directory)
        #expect(directory.doubts.isEmpty && directory.mail.unreadCount == 0)
        // A gateway noticed it by the settings of before.
        #expect(!directory.isNews(.doubt(order), at: Self.time))
        Self.make(Self.report(order), in: &directory)
        #expect(directory.doubts.isEmpty)
    }

    @Test func `so many hosts of an application are told of and no more, and go with it`() {
        var directory = Self.directory()
        Self.make(
            .directory(.createApplication(slug: "more", name: "", roles: [])), in: &directory)
        for application in ["more", "planox2"] {
            for host in 0..<(2 * DirectoryLimits.doubts) {
                let doubt = Self.doubt("h\(host)", of: application, in: directory)
                Self.make(Self.report(doubt), in: &directory)
            }
        }
        #expect(directory.doubts.count == 2 * DirectoryLimits.doubts)
        Self.make(.directory(.deleteApplication(slug: "more")), in: &directory)
        #expect(directory.doubts.count == DirectoryLimits.doubts)
        #expect(directory.doubts.allSatisfy { $0.doubt.application == "planox2" })
    }
}
