package import Records

/// A command's effect on the applied state, as described in its administrative event.
package struct ChangeEffect {
    /// The application that it concerns: empty for the cluster, nil for the one that its author acts for.
    package var application: String?
    /// nil where the record's own details say everything.
    package var changes: SettingChanges?
    /// Where it concerns several applications: what each of them may know.
    package var parts: [(application: String, changes: SettingChanges)] = []
    /// The action of the parts' records; nil: the command's own.
    package var partAction: String?

    private init(_ application: String?, from old: [Setting]? = nil, to new: [Setting]? = nil) {
        self.application = application
        changes = old == nil && new == nil ? nil : SettingChanges(from: old, to: new)
    }

    /// `owner`: the application of the event that the command names, or empty.
    package init(of change: DirectoryCommand.Change, in ledger: Ledger, owner: String) {
        func held(_ reason: String?) -> [Setting] {
            [Setting("held", reason != nil), Setting("reason", reason ?? "")]
        }
        let retention = ledger.retention
        switch change {
        case .createToken(let row): self.init(row.application, to: row.settings)
        case .revokeToken(let id):
            let row = ledger.directory.token(id)
            self.init(
                row?.application ?? "", from: [Setting("revoked", row?.revokedAt != nil)],
                to: [Setting("revoked", true)])
        case .addHold(let id, let reason):
            self.init(owner, from: held(retention.hold(of: id.uniqueID)?.reason), to: held(reason))
        case .removeHold(let id):
            self.init(owner, from: held(retention.hold(of: id.uniqueID)?.reason), to: held(nil))
        case .addCaseHold(let hold):
            self.init(
                hold.scope.owner ?? "", from: held(retention.cases[hold.name]?.reason),
                to: held(hold.reason))
        case .removeCaseHold(let name):
            let hold = retention.cases[name]
            self.init(hold?.scope.owner ?? "", from: held(hold?.reason), to: held(nil))
        case .setRetention(let setting):
            self.init("", from: ledger.retentionSetting?.setting.settings, to: setting?.settings)
            parts = Self.periodParts(
                from: ledger.retentionSetting?.setting.order, to: setting?.order)
            partAction = "retention/period"
        case .erase: self.init(owner)
        case .compact, .stopCompaction, .eraseRecords, .eraseBatch: self.init("")
        case .look: self.init(nil)
        case .directory(let change):
            self.init(of: change, in: ledger.directory, ledger.rules.version)
        }
    }

    /// Only an update is tried on a copy: making and deleting must stay cheap in large tables.
    private init(of change: DirectoryChange, in directory: Directory, _ rules: LogRules) {
        var changed: Directory {
            directory.after(.directory(change), rules: rules, at: .absent) ?? directory
        }
        func updating(_ application: String?, _ read: (Directory) -> [Setting]?) -> ChangeEffect {
            ChangeEffect(application, from: read(directory), to: read(changed))
        }
        switch change {
        case .createUser(let row): self.init(from: nil, to: row)
        case .updateUser(let user), .registerClient(let user):
            self.init(from: directory.user(user.id), to: changed.user(user.id))
        case .deleteUser(let id): self.init(from: directory.user(id), to: nil)
        case .createSession(let row, _):
            let isSaved = directory.userRemembered(by: .directory(change), rules: rules) != nil
            let preference = isSaved ? [Setting("remember_me", true)] : []
            self.init(row.application, to: [Setting("user", "\(row.user)")] + preference)
        case .deleteSession(let id):
            let row = directory.session(id)
            self.init(row?.application, from: row.map { [Setting("user", "\($0.user)")] })
        case .createApplication(let slug, _, _, _), .renameApplication(let slug, _),
            .deleteApplication(let slug):
            self = updating(slug) { $0.settings(ofApplication: slug) }
        case .updateApplication(let update):
            self = updating(update.slug) { $0.settings(ofApplication: update.slug) }
        case .createRole(let row): self.init(row.application, to: row.settings)
        case .updateRole(let name, _, _, _), .deleteRole(let name):
            self = updating(name.application) { $0.role(name)?.settings }
        case .deployService(let name, _):
            self = updating("") { [Setting("deployed", !$0.withdrawnServices.contains(name))] }
        case .deployRoute(let name, _):
            self = updating("") { [Setting("deployed", !$0.withdrawnRoutes.contains(name))] }
        case .target(let change):
            self.init(ofTarget: change.name, from: directory, to: changed)
        case .setMailServer: self = updating("") { $0.mailServer?.settings }
        case .setProvider(let provider, _): self.init(provider, from: directory, to: changed)
        case .signIn(let signIn): self.init(of: signIn, in: directory)
        case .notify:
            self = updating("") {
                [
                    Setting(
                        "notify",
                        $0.findings.notify.map { $0.isEmpty ? ["none"] : $0 } ?? ["default"])
                ]
            }
        case .backup(.watch):
            self = updating("") { [Setting("watch_backups", $0.backups.isWatched)] }
        case .recordReads: self = updating("") { [Setting("record_reads", $0.recordsReads)] }
        case .mail(.rules(let source)):
            let (old, new) = (Self.lines(directory.mail.rules.source), Self.lines(source))
            self.init(
                "", from: [Setting("rules", old.filter { !new.contains($0) })],
                to: [Setting("rules", new.filter { !old.contains($0) })])
        case .createSubscription(let row):
            self.init(row.concerned, to: row.settings)
        case .deleteSubscription(let id):
            self.init(
                directory.subscription(id)?.concerned, from: directory.subscription(id)?.settings)
        case .resetSubscription(let id, _, _):
            self = updating(directory.subscription(id)?.concerned) { state in
                state.subscription(id).map { [Setting("next_sequence", number: $0.position.value)] }
            }
        case .pauseSink(let id, _), .changeSink(let id, _):
            self = updating("") { $0.subscription(id)?.settings }
        case .monitor(let change): self.init(of: change, in: directory.monitors)
        case .mail, .useSessions, .useSubscriptions, .leases, .knowOwners, .unsetDateOrders,
            .backup, .invitation,
            .setClock, .setClockErrors:
            self.init("")
        }
    }

    /// A target concerns an application if only that application's monitors use it.
    private init(ofTarget name: String, from old: Directory, to new: Directory) {
        let owners = Set(old.targetUses[name, default: []].map { $0.owner ?? "" })
        self.init(
            owners.count == 1 ? owners.first : "", from: old.targets.row(named: name)?.settings,
            to: new.targets.row(named: name)?.settings)
    }

    private init(of change: MonitorChange, in book: MonitorBook) {
        func concerned(_ monitors: MonitorDefinition?...) -> String {
            let slugs = Set(
                monitors.compactMap { $0.map { $0.rule.owner ?? "" } })
            return slugs.count == 1 ? slugs.first ?? "" : ""
        }
        switch change {
        case .create(let new), .update(let new):
            let old = book.monitor(named: new.name)?.definition
            self.init(concerned(old, new), from: old?.settings, to: new.settings)
        case .delete(let name):
            let old = book.monitor(named: name)?.definition
            self.init(concerned(old), from: old?.settings)
        case .mute(let name, let until):
            let row = book.monitor(named: name)
            self.init(
                concerned(row?.definition), from: [Setting("muted_until", time: row?.mutedUntil)],
                to: [Setting("muted_until", time: until)])
        case .addQuietTime(let name, let time):
            let row = book.monitor(named: name)
            let id = book.quietTimes.id(of: time, monitor: row?.id ?? 0)
            self.init(
                concerned(row?.definition), to: [Setting("quiet_time", number: id)] + time.settings)
        case .removeQuietTime(let name, let id):
            self.init(
                concerned(book.monitor(named: name)?.definition),
                from: [Setting("quiet_time", number: id)])
        case .unmute(let name, let ids):
            let row = book.monitor(named: name)
            self.init(
                concerned(row?.definition),
                from: [
                    Setting("muted_until", time: row?.mutedUntil),
                    Setting("quiet_times", ids.map { "\($0)" }),
                ])
        case .test(let name): self.init(concerned(book.monitor(named: name)?.definition))
        case .dismiss(let dismissal):
            let old = book.dismissal(of: dismissal.script, dismissal.problem)
            self.init(
                dismissal.application, from: [Setting("dismissed", old != nil)],
                to: [Setting("dismissed", true)])
        case .undismiss(let script, let problem):
            let old = book.dismissal(of: script, problem)
            self.init(
                old?.application, from: [Setting("dismissed", old != nil)],
                to: [Setting("dismissed", false)])
        }
    }

    /// A user concerns the applications in which roles are given or taken.
    private init(from old: UserRow?, to new: UserRow?) {
        let all = Self.roleParts(from: old, to: new)
        self.init(
            all.count > 1 ? "" : all.first?.application, from: old?.settings, to: new?.settings)
        if all.count > 1 { parts = all }
    }

    /// The record of a sign-in expires as that of a login does, so what it changes has records of its own.
    private init(of signIn: SignIn, in directory: Directory) {
        let old = directory.user(signIn.session.user)
        let new = directory.user(after: signIn, at: .absent)
        let session = signIn.denial == nil ? [Setting("user", "\(signIn.session.user)")] : nil
        self.init(signIn.concerned, to: session)
        partAction = old == nil ? "users/create" : "users/update"
        var unmapped = [old, new]
        for place in unmapped.indices { unmapped[place]?.link?.roles = [] }
        let rest = SettingChanges(from: unmapped[0]?.settings, to: unmapped[1]?.settings)
        parts = (rest.isEmpty ? [] : [("", rest)]) + Self.roleParts(from: old, to: new)
    }

    private init(_ provider: IdentityProvider?, from old: Directory, to new: Directory) {
        let losing = old.linkedUsers.count { $0.mappedRoles != new.user($0.id)?.mappedRoles }
        let lost = losing == 0 ? [] : [Setting("users_losing_roles", number: losing)]
        self.init("", from: old.provider?.settings, to: (provider?.settings ?? []) + lost)
    }

    /// The assigned and mapped roles in each application in which they change.
    private static func roleParts(from old: UserRow?, to new: UserRow?) -> [(
        application: String, changes: SettingChanges
    )] {
        func settings(_ user: UserRow?, in slug: String) -> [Setting] {
            [("roles", user?.roles), ("mapped_roles", user?.mappedRoles)].map { name, roles in
                UserRow.setting(of: roles?.filter { $0.application == slug } ?? [], named: name)
            }
        }
        let changed = Set(old?.roles ?? []).symmetricDifference(new?.roles ?? [])
            .union(Set(old?.mappedRoles ?? []).symmetricDifference(new?.mappedRoles ?? []))
        return Set(changed.map(\.application)).sorted().map { slug in
            (slug, SettingChanges(from: settings(old, in: slug), to: settings(new, in: slug)))
        }
    }

    /// The policy of each application that has or had a period of its own, if it changes.
    private static func periodParts(from old: CompactionOrder?, to new: CompactionOrder?) -> [(
        application: String, changes: SettingChanges
    )] {
        func settings(_ order: CompactionOrder?, of slug: String) -> [Setting]? {
            guard let order else { return nil }
            let own = order.applications.first { $0.slug == slug }
            let days = own.map { $0.microseconds / CompactionOrder.dayMicroseconds }
            return [
                Setting("policy", days.map { "\(order.policy.slug):\($0)" } ?? order.policyText)
            ]
        }
        let periods = (old?.applications ?? []) + (new?.applications ?? [])
        return Set(periods.map(\.slug)).sorted().compactMap { slug in
            let changes = SettingChanges(from: settings(old, of: slug), to: settings(new, of: slug))
            return changes.isEmpty ? nil : (slug, changes)
        }
    }

    private static func lines(_ text: String) -> [String] {
        text.split(whereSeparator: \.isNewline).map(String.init)
    }
}

extension Directory {
    fileprivate func settings(ofApplication slug: String) -> [Setting]? {
        application(slug).map { $0.settings + [Setting("roles", roles(in: slug).map(\.slug))] }
    }
}

extension SubscriptionRow {
    fileprivate var concerned: String { sink == nil ? application : "" }
}
