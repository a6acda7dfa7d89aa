package import Bytes
package import Records

/// Evaluates a filter for the rows of blocks. Each operand sees only the rows that are still undecided.
package struct BlockFilter {
    private let condition: ColumnCondition
    /// Work for one block, after which the remaining terms are left to the records.
    private let workLimit: Int

    /// Ignores `resources` and `newestBefore`.
    package init(_ filter: EventFilter, _ settings: ColumnSettings) {
        condition = ColumnCondition(filter)
        workLimit = settings.sliceWork
    }

    /// The audit events among `rows` that match.
    package func matches(
        among rows: RowSet, of block: ColumnBlock
    ) throws(ByteDefect) -> RowMatches {
        block.loader.statistics.filteredBlocks += 1
        let events: RowSet = rows.intersection(try block.rows(with: .event))
        return try evaluate(condition, events, block, until: block.loader.work + workLimit)
    }

    private func evaluate(
        _ condition: ColumnCondition, _ rows: RowSet, _ block: ColumnBlock, until limit: Int
    ) throws(ByteDefect) -> RowMatches {
        guard !rows.isEmpty else { return RowMatches(exactly: rows) }
        guard block.loader.work <= limit else {
            return RowMatches(certain: rows.cleared, possible: rows)
        }
        block.loader.work += 4 * rows.words.count
        switch condition {
        case .all(let operands):
            var result = RowMatches(exactly: rows)
            for operand in operands {
                let next: RowMatches = try evaluate(operand, result.possible, block, until: limit)
                result = RowMatches(
                    certain: result.certain.intersection(next.certain), possible: next.possible)
            }
            return result
        case .any(let operands):
            var result = RowMatches(exactly: rows.cleared)
            for operand in operands {
                let next: RowMatches = try evaluate(
                    operand, rows.subtracting(result.certain), block, until: limit)
                result = RowMatches(
                    certain: result.certain.union(next.certain),
                    possible: result.possible.union(next.possible))
            }
            return result
        case .not(let operand):
            let inner: RowMatches = try evaluate(operand, rows, block, until: limit)
            return RowMatches(
                certain: rows.subtracting(inner.possible), possible: rows.subtracting(inner.certain)
            )
        case .candidate(let operand):
            let inner: RowMatches = try evaluate(operand, rows, block, until: limit)
            return RowMatches(certain: rows.cleared, possible: inner.possible)
        case .flag(let flag):
            return RowMatches(exactly: rows.intersection(try block.rows(with: flag)))
        case .range(let column, let range):
            return RowMatches(exactly: try block.select(rows, column, within: range))
        case .value(let column, let test):
            return RowMatches(exactly: try block.select(rows, column, test))
        case .idBytes(let bytes):
            return RowMatches(
                exactly: bytes.isSubset(of: block.header.idBytes) ? rows : rows.cleared)
        case .ids(let text): return try block.searchIDs(rows, for: text)
        case .notes(let text, let hashes): return try block.search(rows, for: text, hashes)
        }
    }
}

extension ColumnBlock {
    fileprivate func select(
        _ rows: RowSet, _ column: Column, within range: ClosedRange<UInt64>
    ) throws(ByteDefect) -> RowSet {
        let layout: IntegerLayout = header.layouts[column.rawValue]
        guard range.overlaps(layout.minimum...layout.maximum) else { return rows.cleared }
        if range.contains(layout.minimum), range.contains(layout.maximum) { return rows }
        loader.work += header.rowCount
        return try numbers(column).select(rows, within: range)
    }

    fileprivate func select(
        _ rows: RowSet, _ column: Column, _ test: (Span<UInt8>) -> Bool
    ) throws(ByteDefect) -> RowSet {
        let dictionary: ValueDictionary = try dictionary(column)
        let bytes: [UInt8] = dictionary.bytes
        var accepted = [Bool](repeating: false, count: dictionary.count)
        for code in 1..<dictionary.count {
            accepted[code] = test(bytes.span.extracting(dictionary.range(of: code)))
        }
        loader.work += 2 * bytes.count
        guard accepted.contains(true) else { return rows.cleared }
        loader.work += header.rowCount
        return try numbers(column).select(rows, accepted: accepted)
    }

    fileprivate func searchIDs(_ rows: RowSet, for text: [UInt8]) throws(ByteDefect) -> RowMatches {
        let ids: [UInt8] = try section(SectionNumber.ids)
        var found = RowMatches(exactly: rows.cleared)
        NotesPage(rows: 0..<header.rowCount, filter: 0..<0)
            .search(ids.span, for: text, into: &found)
        loader.work += ids.count / 2 + 8 * header.rowCount
        return RowMatches(
            certain: found.certain.intersection(rows), possible: found.possible.intersection(rows))
    }

    fileprivate func search(
        _ rows: RowSet, for text: [UInt8], _ hashes: [Int]
    ) throws(ByteDefect) -> RowMatches {
        let filters: [UInt8] = hashes.isEmpty ? [] : try section(SectionNumber.filters)
        var found = RowMatches(exactly: rows.cleared)
        for (index, page) in header.pages.enumerated() {
            loader.work += 64 + hashes.count
            guard rows.first(in: page.rows, isFalling: false) != nil,
                hashes.isEmpty
                    || GramFilter.mayContain(hashes, filters.span.extracting(page.filter))
            else { continue }
            let notes: [UInt8] = try section(SectionNumber.page(index))
            page.search(notes.span, for: text, into: &found)
            loader.work += notes.count / 2 + 8 * page.rows.count
            loader.statistics.searchedPages += 1
        }
        return RowMatches(
            certain: found.certain.intersection(rows), possible: found.possible.intersection(rows))
    }
}
