/// The names and words that decide outcomes. docs/reference/outcome.md has the same lists. Any change
/// raises `EventOutcome.rulesVersion`. It is a class so that a scan retains one reference, not each table.
final class OutcomeVocabulary: Sendable {
    /// A name or value of a member.
    enum Keyword: UInt8, Sendable {
        case outcomeName, statusName, successName, errorName
        /// Both a name and a value.
        case ok, error
        case failed, badStatus, noError
    }

    static let shared: OutcomeVocabulary = .init()

    private static let keywordLists: [(Keyword, String)] = [
        (.outcomeName, "outcome"),
        (.statusName, OutcomeDecision.statusNames.joined(separator: " ")),
        (.successName, "success"), (.errorName, "errors errorcode lasterror exitcode"), (.ok, "ok"),
        (.error, "error"), (.failed, "failed"),
        (
            .badStatus,
            """
            abort aborted abend abended crash crashed killed timeout timedout outofmemory critical \
            exception unsuccessful notok nok abgebrochen abbruch
            """
        ),
        (
            .noError,
            """
            n na nan nil null none no false successful noerror noerrors keinfehler keinefehler
            """
        ),
    ]

    /// In FileMaker's languages, without accents.
    private static let failureWords: String = """
        error errors errored errorcode lasterror fail fails failed failure failures fatal \
        fehler fehlern fehlercode fehlernummer fehlerhaft fehlschlag fehlgeschlagen gescheitert \
        erreur erreurs echec echecs echoue echouee echoues echouees \
        errore errori fallito fallita falliti fallite fallimento \
        errores fallo fallos falla fallas fallado fallido fallida fallidos fallidas \
        erro erros falha falhas falhou falharam \
        fout fouten foutcode foutmelding mislukt mislukte \
        fel felet felkod misslyckades misslyckad misslyckat misslyckade \
        エラー ｴﾗｰ 失敗 错误 錯誤 失败 出错 오류 에러 실패
        """

    /// Each Latin word of `failureWords` contains one of these.
    private static let stemList: String =
        "err fail fatal fehl gesch echec echou fall falh fout misl fel missl"

    private static let wordLists: [(TextToken.Kind, String)] = [
        (.failure, failureWords),
        (
            .negation,
            "not never none null false nicht nein non nao niet inte ej 无 無 未 没 没有 沒有"
        ),
        (
            .wideNegation,
            """
            no without zero kein keine keinen keinem keiner ohne aucun aucune sans pas \
            nessun nessuno nessuna senza sin ningun ninguno ninguna sem nenhum nenhuma \
            geen zonder inga inget ingen utan
            """
        ),
        (.trailingNegation, "free なし 無し ない ありません しません していません 없 없음 않"),
        (
            .filler,
            """
            code count number nr is was any は が も の 件 数 個 コード 番号 発生 \
            个 条 码 代码 发生 发现 出现 任何 가 는 이 의 개 건 코드 발생 하지
            """
        ),
    ]

    /// The base letters of U+00C0 to U+00FF. `?`: a letter without one; `.`: no letter.
    private static let latin1: String =
        "aaaaaa?ceeeeiiii?nooooo.?uuuuy??aaaaaa?ceeeeiiii?nooooo.?uuuuy?y"

    let keywords: WordTable<Keyword>
    let words: WordTable<TextToken.Kind>
    let stems: StemFilter
    private let latin1Letters: [UInt8?]

    private init() {
        var keywords: WordTable<Keyword> = WordTable()
        for (keyword, list) in Self.keywordLists {
            for word in list.split(separator: " ") { keywords[WordKey(word)] = keyword }
        }
        var words: WordTable<TextToken.Kind> = WordTable()
        for (kind, list) in Self.wordLists {
            for word in list.split(separator: " ") {
                for length in 1..<word.count where word.utf8.count > word.count {
                    let prefix = WordKey(word.prefix(length))
                    words[prefix] = words[prefix] ?? .prefix
                }
                words[WordKey(word)] = kind
            }
        }
        self.keywords = keywords
        self.words = words
        stems = StemFilter(Self.stemList.split(separator: " "))
        latin1Letters = Self.latin1.unicodeScalars.map {
            $0 == "." ? nil : WordKey.letter(ascii: $0.value) ?? WordKey.otherLetter
        }
    }

    /// A Latin letter as `WordKey` takes it, without case and accent; nil for any other character.
    @inline(__always)
    func letter(_ character: UInt32) -> UInt8? {
        if character < 0xC0 { return WordKey.letter(ascii: character) }
        if character < 0x100 { return latin1Letters[Int(character) - 0xC0] }
        return character < 0x250 ? WordKey.otherLetter : nil
    }
}
