/// The habits that show only in how a query's items follow each other: pasted sentences, names with
/// spaces, and operators in lower case.
struct SentenceHabits {
    struct Item {
        enum Kind {
            /// A word may be part of a pasted sentence; a term is not.
            case word, term, open, close, and, or, not
        }

        let kind: Kind
        let range: Range<Int>
        /// The text as it was typed.
        let text: String
        /// The field of a term, as in `host:`.
        var field: String?

        var isOperator: Bool { [.and, .or, .not].contains(kind) }
        var isLowercase: Bool {
            isOperator && text.first?.isLetter == true && text != text.uppercased()
        }
        var endsOperand: Bool { [.word, .term, .close].contains(kind) }
    }

    private(set) var edits: [QueryHabits.Edit] = []
    private let items: [Item]
    private let scanner: QueryScanner
    private let isResultEmpty: Bool

    init(_ items: [Item], in scanner: QueryScanner, isResultEmpty: Bool) {
        (self.items, self.scanner, self.isResultEmpty) = (items, scanner, isResultEmpty)
        let hasSentence = zip(items, items.dropFirst()).contains {
            $0.kind == .word && $1.kind == .word
        }
        var index = 0
        while index < items.count - 1 {
            index =
                quoteSentence(around: index) ?? quoteName(at: index) ?? groupAlternatives(
                    from: index)
                ?? translateOperator(at: index, hasSentence: hasSentence)
        }
    }

    /// Whether AND and OR stand side by side, so that only their precedence groups the terms.
    var reliesOnPrecedence: Bool {
        var levels: [Set<Item.Kind>] = [[]]
        for (previous, item) in zip([nil] + items, items) {
            let isImplicit =
                previous?.endsOperand == true && ![.and, .or, .close].contains(item.kind)
            if isImplicit || item.kind == .and { levels[levels.count - 1].insert(.and) }
            if item.kind == .or { levels[levels.count - 1].insert(.or) }
            if levels.last?.count == 2 { return true }
            if item.kind == .open { levels.append([]) }
            if item.kind == .close, levels.count > 1 { levels.removeLast() }
        }
        return false
    }

    private func text(_ indices: ClosedRange<Int>) -> (range: Range<Int>, text: String) {
        let range =
            items[indices.lowerBound].range.lowerBound..<items[indices.upperBound].range.upperBound
        var end = scanner
        end.offset = range.upperBound
        return (range, end.text(from: range.lowerBound))
    }

    // Each of these returns the index of the next item to look at.

    /// "File not found", "FILE NOT FOUND" and "exit code -1" negate nothing.
    private mutating func quoteSentence(around index: Int) -> Int? {
        let (item, next) = (items[index], items[index + 1])
        guard item.kind == .not, next.kind == .word else { return nil }
        let previous = index > 0 ? items[index - 1] : nil
        let isShouted = [previous, next].allSatisfy {
            $0?.kind == .word && $0?.text.allSatisfy(\.isUppercase) == true
        }
        let isSign =
            previous?.kind == .word
            && (isResultEmpty || next.text.count == 1 || Int(next.text) != nil)
        guard
            item.text == "-" ? isSign : item.isLowercase ? previous?.isLowercase != true : isShouted
        else { return nil }
        func isProse(_ index: Int) -> Bool {
            items.indices.contains(index)
                && (items[index].kind == .word || items[index].isLowercase
                    || items[index].text == "-")
        }
        var (first, last) = (index, index + 1)
        while isProse(first - 1) { first -= 1 }
        while isProse(last + 1) { last += 1 }
        while items[first].isOperator, first < index { first += 1 }
        while items[last].isOperator { last -= 1 }
        let (range, sentence) = text(first...last)
        let doubt =
            item.isLowercase
            ? "\"not\" was read as a word: write the operator in upper case, or put a text in quotes"
            : "\(text(index...(index + 1)).text) excludes events: write AND before it, or put a text in quotes"
        edits.append(.init(range: range, text: EventQuery.quote(sentence), doubt: doubt))
        return last + 1
    }

    /// `script:Nightly Import` is the script `Nightly` and the word `Import`.
    private mutating func quoteName(at index: Int) -> Int? {
        let item = items[index]
        guard let field = item.field, ["script", "host", "file"].contains(field),
            let sign = item.text.firstIndex(where: { $0 == ":" || $0 == "=" }),
            case let value = item.text[sign...].dropFirst(), !value.isEmpty,
            value.allSatisfy({ $0.isLetter || $0.isNumber || "._-".contains($0) })
        else { return nil }
        let isNegated = index > 0 && items[index - 1].kind == .not
        let words = items[(index + 1)...].prefix {
            $0.kind == .word
                && (isNegated
                    || value.first?.isUppercase == true && $0.text.first?.isUppercase == true)
        }
        guard !words.isEmpty else { return nil }
        let name = ([String(value)] + words.map(\.text)).joined(separator: " ")
        edits.append(
            .init(
                range: text(index...(index + words.count)).range,
                text: item.text[...sign] + EventQuery.quote(name),
                doubt: "a value ends at a space: put a name in quotes, or write AND before a word"))
        return index + words.count + 1
    }

    /// In Splunk, OR binds tighter than AND: `host:a OR host:b outcome:failed`.
    private mutating func groupAlternatives(from index: Int) -> Int? {
        guard let field = items[index].field,
            index == 0 || ![.or, .not].contains(items[index - 1].kind)
        else { return nil }
        var last = index
        while last + 2 < items.count, items[last + 1].kind == .or, items[last + 2].field == field {
            last += 2
        }
        let hasBefore = index > 0 && items[index - 1].kind != .open
        let hasAfter =
            last + 1 < items.count && ![.or, .close, .word].contains(items[last + 1].kind)
        guard last > index, hasBefore || hasAfter else { return nil }
        // A capitalised word after the last value is the rest of a name, which has its own hint.
        if let next = items.dropFirst(last + 1).first, next.kind == .word,
            next.text.first?.isUppercase == true
        {
            return nil
        }
        let (range, _) = text(index...last)
        let doubt = "AND binds tighter than OR, so parentheses may be missing"
        edits.append(.init(range: range.lowerBound..<range.lowerBound, text: "(", doubt: doubt))
        edits.append(.init(range: range.upperBound..<range.upperBound, text: ")", doubt: doubt))
        return index + 1
    }

    /// `a or b` has an operator, but "No such file or directory" may be pasted.
    private mutating func translateOperator(at index: Int, hasSentence: Bool) -> Int {
        let item = items[index]
        guard item.isLowercase, index > 0 || item.kind == .not else { return index + 1 }
        let isAmongWords =
            items[index + 1].kind == .word || index > 0 && items[index - 1].kind == .word
        let doubt =
            "\"\(item.text)\" was read as a word: put a text in quotes, or write the operator in upper case"
        edits.append(
            .init(
                range: item.range, text: item.text.uppercased(),
                doubt: hasSentence && isAmongWords ? doubt : nil))
        return index + 1
    }
}
