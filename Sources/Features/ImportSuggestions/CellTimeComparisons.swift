import EventFiles
import Records
import Times

/// Compares the times in cells, to guess which columns start and stop a run.
extension CellTime {
    static func isOvernight(_ start: String, _ stop: String) -> Bool {
        OvernightStop.moved(start: numeric(start), stop: numeric(stop), order: .monthFirst) != nil
    }

    static func isOrdered(_ start: String, _ stop: String) -> Bool {
        guard let first: WrittenTime = time(start), let last: WrittenTime = time(stop) else {
            return false
        }
        guard let begin: Timestamp = try? readings[0].moment(first, beside: last),
            let end: Timestamp = try? readings[0].moment(last, beside: first)
        else { return false }
        return begin <= end
    }

    /// Since 1970, as if a time without an offset were in UTC.
    static func seconds(_ text: String) -> Double? {
        guard let time = time(text) else { return nil }
        return readings.lazy.compactMap { try? $0.moment(time) }.first.map {
            Double($0.microseconds) / 1e6
        }
    }

}
