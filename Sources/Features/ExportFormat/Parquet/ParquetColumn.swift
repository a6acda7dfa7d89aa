import Records

/// A column of a Parquet export. It has the name of a member of the rows in JSON, and is null where a
/// row lacks that member. Their order belongs to the peer protocol.
enum ParquetColumn: Int, CaseIterable, Sendable {
    case sequence, revision, recordedAt
    case uniqueID, scriptName, hostName, fileName, startTime, stopTime, startedAt, stoppedAt
    case duration, outcome, outcomeNote, outcomeRule, notes, updatedIn, alertsSuppressed, current
    case action, subject, details, clientAddress
    case compacted, erased, expired, firstSequence, application, writtenBy
    /// The gateway makes this column, and nodes make the others.
    case writerName

    enum Kind: Sendable {
        case integer, double, flag, time, text, json
        /// Text with few distinct values, which a dictionary holds.
        case label
    }

    /// The columns that nodes make.
    static func all(of resources: EventFilter.Resources) -> [Self] {
        allCases.filter { column in
            switch column.rawValue {
            case uniqueID.rawValue...current.rawValue: resources != .administration
            case action.rawValue...clientAddress.rawValue: resources != .auditEvents
            default: column != .writerName
            }
        }
    }

    var name: StaticString { definition.name }
    var kind: Kind { definition.kind }

    private var definition: (name: StaticString, kind: Kind) {
        switch self {
        case .sequence: ("sequence", .integer)
        case .revision: ("revision", .integer)
        case .recordedAt: ("recorded_at", .time)
        case .uniqueID: ("unique_id", .text)
        case .scriptName: ("script_name", .label)
        case .hostName: ("host_name", .label)
        case .fileName: ("file_name", .label)
        case .startTime: ("start_time", .text)
        case .stopTime: ("stop_time", .text)
        case .startedAt: ("start_time_utc", .time)
        case .stoppedAt: ("stop_time_utc", .time)
        case .duration: ("duration_seconds", .double)
        case .outcome: ("outcome", .label)
        case .outcomeNote: ("outcome_note", .integer)
        case .outcomeRule: ("outcome_rule", .text)
        case .notes: ("notes", .json)
        case .updatedIn: ("updated_in", .text)
        case .alertsSuppressed: ("alerts_suppressed", .flag)
        case .current: ("current", .flag)
        case .action: ("action", .text)
        case .subject: ("subject", .text)
        case .details: ("details", .json)
        case .clientAddress: ("client_address", .text)
        case .compacted: ("compacted", .flag)
        case .erased: ("erased", .flag)
        case .expired: ("expired", .flag)
        case .firstSequence: ("first_sequence", .integer)
        case .application: ("application", .label)
        case .writtenBy: ("written_by", .label)
        case .writerName: ("written_by_name", .label)
        }
    }

    /// `Type` in parquet.thrift.
    var physicalType: Thrift {
        switch kind {
        case .flag: .i32(0)
        case .integer, .time: .i32(2)
        case .double: .i32(5)
        case .text, .label, .json: .i32(6)
        }
    }

    /// Its `SchemaElement`. JSON is declared as a string, which every reader takes as text.
    var schema: Thrift {
        let (optional, title): (Thrift, Thrift) = (.i32(1), .text("\(name)"))
        let empty: Thrift = .structure([:])
        switch kind {
        case .integer, .double, .flag: return .structure([1: physicalType, 3: optional, 4: title])
        case .text, .label, .json:
            let string: Thrift = .structure([1: empty])
            return .structure([1: physicalType, 3: optional, 4: title, 6: .i32(0), 10: string])
        case .time:
            let microsecondsInUTC: Thrift = .structure([1: .yes, 2: .structure([2: empty])])
            let time: Thrift = .structure([8: microsecondsInUTC])
            return .structure([1: physicalType, 3: optional, 4: title, 6: .i32(10), 10: time])
        }
    }
}
