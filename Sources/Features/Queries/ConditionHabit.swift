import Records
import Times

/// Translates one condition, such as `host = 'fm1'`, `error:301` or `since:1h`.
struct ConditionHabit {
    /// After the condition.
    private(set) var scanner: QueryScanner
    private(set) var text: String = ""
    private(set) var doubt: String?
    /// Set if the condition ends with the parenthesis that opens its values.
    private(set) var openedGroup: QueryField?
    private var start: Int
    private var isResultEmpty: Bool
    /// Only a field with its colon takes a month or a year: `time:2025` may be pasted text.
    private var readsPeriods: Bool = false

    /// nil if no condition is next. Within `group`, it is a value.
    init?(_ scanner: QueryScanner, in group: QueryField?, isResultEmpty: Bool) {
        (self.scanner, start, self.isResultEmpty) = (scanner, scanner.offset, isResultEmpty)
        if let group {
            readsPeriods = true
            guard translate(nil, group, Relation(.colon)) else { return nil }
            return
        }
        guard let name = self.scanner.conditionName(), let relation = Relation(&self.scanner)
        else { return nil }
        let (lower, before) = (name.lowercased(), self)
        // "File is locked" is a sentence.
        guard
            !relation.isVerb || ["host", "script", "outcome", "status"].contains(lower)
                || relation.kind != .equal && QueryField(name: lower) != nil
        else {
            return nil
        }
        if let field = QueryField(name: lower) {
            guard translateField(name, field, relation) || quote(after: relation) else {
                return nil
            }
        } else if lower.hasPrefix("notes"), ".[{".contains(name.dropFirst(5).first ?? "s") {
            guard
                translateMember(path: name.dropFirst(5), typed: name, relation)
                    || quote(after: relation)
            else {
                return nil
            }
        } else if !translateFilter(lower, relation) {
            self = before
            if translateAlias(lower, relation) { return }
            self = before
            guard translateUnknown(name, relation) else { return nil }
        }
    }

    private var typed: String { scanner.text(from: start) }

    /// A comparison that the field does not have stays text.
    private mutating func quote(after relation: Relation) -> Bool {
        guard case .compares = relation.kind, !scanner.word().isEmpty else { return false }
        (text, doubt) = (EventQuery.quote(typed), ValueHabit.incomparable)
        return true
    }

    /// Reads the value, and writes the term.
    private mutating func translate(_ name: String?, _ field: QueryField, _ relation: Relation)
        -> Bool
    {
        let prefix = name.map { (relation.isNegated ? "-" : "") + $0 + ":" } ?? ""
        if name != nil, [.colon, .equal].contains(relation.kind), scanner.take("(") {
            (text, openedGroup) = (prefix + "(", field)
            return true
        }
        var value = ValueHabit(scanner, field, isInGroup: name == nil, isResultEmpty: isResultEmpty)
        value.readsPeriods = readsPeriods
        guard let written = value.read(relation) else { return false }
        (scanner, doubt) = (value.scanner, doubt ?? value.doubt)
        let isNegated = relation.isNegated != value.isNegated
        text = (isNegated ? "-" : "") + (name.map { $0 + ":" } ?? "") + written
        // As in SQL and Splunk, a missing member is not unequal.
        if case .member = field, isNegated, relation.kind != .null, let name {
            text = "(\(name):* \(text))"
        }
        return true
    }

    private mutating func translateField(_ name: String, _ field: QueryField, _ relation: Relation)
        -> Bool
    {
        readsPeriods = relation.kind == .colon
        if relation.isSentence {
            doubt = "a value must follow the colon without a space"
        } else if relation.isVerb {
            doubt = "this was read as words"
        } else if name.lowercased() == "id", relation.kind == .equal, !relation.isSpaced {
            doubt = "id= was read as text: the event's own id is id:"
        }
        return translate(relation.isSentence ? name.lowercased() : name, field, relation)
    }

    private mutating func translateMember(path: Substring, typed name: String, _ relation: Relation)
        -> Bool
    {
        guard !relation.isSentence else { return false }
        guard !path.contains("\"") else { return translate(name, .member(path: []), relation) }
        var (plain, rest) = ("", path)
        while let next = rest.popFirst() {
            if next == "[" || next == "{" {
                rest = rest.drop { $0 != "]" && $0 != "}" }.dropFirst()
            } else {
                plain.append(next)
            }
        }
        let names = plain.split(separator: ".")
        if names.isEmpty || names.contains("*") {
            doubt = "a path has no wildcard: notes: searches all of the notes"
            return translate("notes", .notes, relation)
        }
        let steps = names.filter { Int($0) == nil || !isResultEmpty }
        var written = name.prefix(5) + "." + steps.joined(separator: ".")
        if written != name {
            doubt = "a path has no index: any element of an array matches"
        } else if isResultEmpty, names.count > 1 {
            written = "notes." + EventQuery.quote(String(path.dropFirst()))
            doubt = "a dot leads into an object: quote a name that has one"
        }
        return translate(String(written), .member(path: []), relation)
    }

    // MARK: Other names

    /// The names of Daybook's own filters, and GitHub's qualifiers.
    private mutating func translateFilter(_ name: String, _ relation: Relation) -> Bool {
        guard [.colon, .equal].contains(relation.kind), !relation.isNegated, !relation.isSentence
        else { return false }
        var ahead = scanner
        let value = ahead.word(before: ["|", "&&"]).lowercased()
        if ["has", "_exists_", "no"].contains(name), relation.kind == .colon,
            !value.contains(where: \.isNumber), value.first?.isLetter == true
        {
            let field = QueryField(name: value)
            let isKnown = field != nil || value.hasPrefix("notes.") || value == "stop_time"
            let target = isKnown ? value : "notes.\(value)"
            if !isKnown { doubt = "there is no field \(value), but the notes can have one" }
            let presence =
                value == "stop_time"
                ? ValueHabit.finished
                : "\(target):\(ValueHabit.presence(of: field ?? .member(path: [])))"
            (scanner, text) = (ahead, (name == "no" ? "-" : "") + presence)
            return true
        }
        if name == "is" {
            guard value != "finished" else {
                (scanner, text) = (ahead, ValueHabit.finished)
                return true
            }
            return translate("outcome", .outcome, relation)
        }
        guard let meaning = EventCondition.named(in: "\(FieldAliases.filters[name] ?? name):x")
        else { return false }
        let (target, field, kind): (String, QueryField, Relation.Kind)
        switch meaning.condition.meaning {
        case .since(let isRecorded), .until(let isRecorded):
            (target, field) = isRecorded ? ("recorded", .recorded) : ("started", .started)
            kind =
                if case .since = meaning.condition.meaning { .bound(.greaterOrEqual) } else {
                    .bound(.less)
                }
        case .longer: (target, field, kind) = ("duration", .duration, .bound(.greater))
        case .shorter: (target, field, kind) = ("duration", .duration, .bound(.less))
        case .value(let attribute, _):
            return translate(
                String(name.dropFirst(4)), .attribute(attribute), Relation(.colon, isNegated: true))
        case .state, .outcome, .alertsSuppressed: return false
        }
        // Splunk writes its own two names so. The others may be pasted.
        if relation.kind == .equal, !["earliest", "latest"].contains(name) {
            doubt = "\(name)= was read as text"
        }
        return translate(target, field, Relation(kind)) && isValid
    }

    private var isValid: Bool {
        let now = Timestamp(microseconds: 1 << 51)
        return openedGroup != nil || TypedQuery.repair(text, now: now, times: TimeReading()) != nil
    }

    /// Names that other tools have for Daybook's fields. A note can have them too.
    private mutating func translateAlias(_ name: String, _ relation: Relation) -> Bool {
        guard !relation.isSentence || isResultEmpty else { return false }
        if FieldAliases.withoutMeaning.contains(name), !scanner.word().isEmpty {
            doubt = "a query has no \(name)"
            return true
        }
        if FieldAliases.stops.contains(name), [.colon, .null].contains(relation.kind),
            relation.kind == .null || scanner.take(keyword: "*")
        {
            text = (relation.isNegated == (relation.kind == .null) ? "" : "-") + ValueHabit.finished
            return true
        }
        let isNumber = scanner.peek().map { ("0"..."9").contains($0) } ?? false
        let misspelled = isNumber || relation.kind == .colon ? nil : QueryField.nearest(to: name)
        guard let target = FieldAliases.field(for: name) ?? misspelled,
            let field = QueryField(name: target),
            !isNumber || [.started, .recorded, .duration].contains(field)
        else { return false }
        doubt = "there is no field \(name), and a field of the notes is notes.\(name)"
        guard translate(target, field, relation), isValid else { return false }
        let now = Timestamp(microseconds: 1 << 51)
        if openedGroup == nil {
            text = TypedQuery.repair(text, now: now, times: TimeReading()) ?? text
        }
        return true
    }

    /// Any other name is that of a member, or pasted text.
    private mutating func translateUnknown(_ name: String, _ relation: Relation) -> Bool {
        guard name.count > 1, name.first?.isLetter == true || name.first == "_",
            name.allSatisfy({ $0.isLetter || $0.isNumber || "._-".contains($0) }),
            name.last != ".", !relation.isSentence || isResultEmpty,
            translate("notes.\(name)", .member(path: []), relation), isValid
        else { return false }
        if relation.isSpaced || relation.isSentence || openedGroup != nil {
            doubt = "\(name) was read as a word: a field of the notes is notes.\(name)"
        } else if [.colon, .equal].contains(relation.kind), !relation.isNegated, doubt == nil {
            // `user:ann` is an error, which has its own suggestion.
            guard (try? EventQuery(parsing: typed, now: nil, times: TimeReading())) != nil else {
                text = typed
                return true
            }
            text = "(\(text) OR \(EventQuery.quote(typed)))"
        }
        return true
    }
}
