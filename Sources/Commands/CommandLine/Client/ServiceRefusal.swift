package import HTTPWire
package import JSON
package import Records

extension JSONAnswer {
    /// An answer that is no JSON is the service's fault: nobody answers there that we know.
    package init(_ bytes: [UInt8]) throws(CommandFailure) {
        do { try self.init(parsing: bytes) } catch {
            throw CommandFailure(.notReady, "the response is not JSON: is this a daybook gateway?")
        }
    }
}

/// Why the service did not do something, out of either surface's form.
package struct ServiceRefusal: Error, Equatable {
    package let code: Int
    /// The status slug, or the title of a problem.
    package let slug: String
    package let message: String
    package let faults: [FaultText]
    /// The flags of the command line, by which parameters are named.
    private var givenFlags: Set<String> = []
    /// Whether its only fault is that `expected_revision` is not the newest.
    package private(set) var isConflict: Bool = false
    package private(set) var reason: RefusalReason?
    package var retryAfterSeconds: UInt64?
    /// Whether no route took the request, as opposed to a route that found no object.
    private var lacksRoute: Bool = false

    /// Reads the answer to a whole request, whatever its body is.
    package init(_ head: HTTPResponseHead, _ body: [UInt8], givenFlags: Set<String> = []) {
        if let answer = try? JSONAnswer(parsing: body) {
            self.init(code: head.status, answer)
        } else {
            // The page of a proxy says no more than its status.
            let body = body.first == UInt8(ascii: "<") ? [] : body
            self.init(
                code: head.status, slug: "HTTP \(head.status)",
                message: String(decoding: body.prefix(200), as: UTF8.self), faults: [])
        }
        self.givenFlags = givenFlags
        lacksRoute =
            ["not-found", "method-not-allowed"].contains(slug) && !head.confirmsStrictHandling
        retryAfterSeconds = head.value("retry-after").flatMap { UInt64($0) }
    }

    /// Reads an envelope or a problem.
    package init(code: Int, _ answer: JSONAnswer) {
        let (root, text) = (answer.document.root, answer.optionalText)
        let errors = answer.elements("errors", root)
        let faults: [FaultText] = errors.map { FaultText($0, answer) }
        self.init(
            code: code, slug: text("status", root) ?? text("title", root) ?? "HTTP \(code)",
            message: text("message", root) ?? text("detail", root) ?? "", faults: faults)
        isConflict =
            errors.count == 1 && text("attr", errors[0]) == "expected_revision"
            && text("message", errors[0]) == "conflict"
        reason = text("reason", root).flatMap { RefusalReason(rawValue: $0) }
    }

    private init(code: Int, slug: String, message: String, faults: [FaultText]) {
        self.code = code
        self.slug = slug
        self.message = message
        self.faults = faults
    }

    /// Whether the same request may be carried out later.
    package var isTransient: Bool {
        switch code {
        case 408, 429, 502, 503, 504: true
        // An internal error with nothing half done; a route that does not exist stays so, and a read
        // whose parameters crashed a node.
        case 500: slug == "application-crash" && faults.isEmpty || slug == "identify-request-error"
        default: false
        }
    }

    var isDamage: Bool { reason == .damaged }

    /// The error message. The status follows in parentheses, unless parameters are at fault.
    package var description: String {
        guard faults.isEmpty else {
            return faults.map { $0.sentence(given: givenFlags) }.joined(separator: "; ")
        }
        let text: Substring = message.dropLast(message.hasSuffix(".") ? 1 : 0)
        guard slug != "HTTP \(code)" else {
            return "the server responded with \(slug)" + (text.isEmpty ? "" : ": \(text)")
        }
        let advice: String =
            lacksRoute
            ? ". If the address is right, the gateway runs an older release: upgrade it" : ""
        return "\(text.isEmpty ? "the request was refused" : text) (\(slug))\(advice)"
    }

    /// The form that `--json` has, which begins with the status.
    package var coded: String {
        let reasons = faults.isEmpty ? message : faults.map(\.coded).joined(separator: "; ")
        return reasons.isEmpty ? slug : "\(slug): \(reasons)"
    }

    package var failure: CommandFailure {
        if isDamage { return CommandFailure(damage: description) }
        var failure = CommandFailure(
            isTransient ? .notReady : .refused, Printable.text(description))
        failure.slug = slug
        return failure
    }
}
