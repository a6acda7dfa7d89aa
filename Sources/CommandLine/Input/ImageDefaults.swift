import Linux

/// The settings that the container image gives to flags, unless a flag, variable or file sets them.
package enum ImageDefaults {
    /// The variables by the name of their flag.
    package static let variables: [String: String] = [
        "data": "DAYBOOK_DEFAULT_DATA",
        "insecure-plain-http": "DAYBOOK_DEFAULT_INSECURE_PLAIN_HTTP",
    ]

    static func apply(
        to arguments: inout Arguments, flags: [Flag], _ environment: (String) -> String?
    ) {
        for flag in flags where flag.hasVariable {
            guard let variable = variables[flag.name], let value = environment(variable),
                // An empty variable of the flag's own takes the default away.
                !value.isEmpty, environment(flag.variable) == nil
            else { continue }
            switch arguments.origins[flag.name] {
            case nil: break
            // Earlier images overrode the file's directory, so a store may be in the default one.
            case .file where flag.name == "data" && hasStore(value): break
            default: continue
            }
            arguments.set(flag.name, to: value, from: .variable(variable))
        }
    }

    private static func hasStore(_ directory: String) -> Bool {
        ["identity", "genesis"].contains { SmallFile.exists("\(directory)/\($0)") }
    }
}
