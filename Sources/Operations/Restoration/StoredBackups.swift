import Ledger
package import Records

/// The record of backups in a stored log's state.
package struct StoredBackups {
    var book: BackupBook = .init()

    package init() {}

    /// The last good backup of each destination, the newest first.
    package var successes: [BackupReport] { book.rows.reversed().compactMap(\.lastSuccess) }

    /// Whether a restore has emptied the record, and no backup has followed.
    package var isForgotten: Bool { book.restoredAt != nil && successes.isEmpty }

    /// When the cluster calls the backups in `directory` late, which were made at `times`. A backup's state
    /// knows the runs before it, unless the directory was moved.
    package func lateAt(in directory: String, madeAt times: [Timestamp], isService: Bool)
        -> Timestamp?
    {
        var book = book
        let row = book.rows.last { $0.last.directory == directory }
        if row == nil { book = BackupBook() }
        for time in row == nil ? times[...] : times.suffix(1) {
            let report = BackupReport(
                host: row?.last.host ?? "", directory: directory,
                trigger: isService ? .service : row?.trigger ?? .script, time: time,
                result: .succeeded(.init()))
            book.apply(.report(report))
        }
        return book.rows.last?.lateAt
    }
}
