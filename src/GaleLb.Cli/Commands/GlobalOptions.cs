using System.CommandLine;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Serialization.Metadata;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Platform.Credentials;

namespace GaleLb.Cli.Commands;

/// <summary>The options of every command, and the API client that they configure.</summary>
internal sealed class GlobalOptions
{
    public const string TimeoutVariable = "GALECTL_TIMEOUT";
    public const string TokenFileVariable = "GALECTL_TOKEN_FILE";
    public const string CaVariable = "GALECTL_CA";
    public const string CertificateVariable = "GALECTL_CERT";
    public const string KeyVariable = "GALECTL_KEY";

    private const string DefaultTimeout = "5s";

    private readonly GalectlEnvironment _environment;

    private readonly Option<string[]> _api = new("--api")
    {
        Description =
            $"API address of a replica; repeat to add fallbacks. Default: {ApiAddresses.Variable}, otherwise {ApiAddresses.Default}",
        HelpName = "URL",
        Recursive = true,
        DefaultValueFactory = _ => [],
    };

    private readonly Option<string> _output = new("--output", "-o")
    {
        Description = "Output format",
        HelpName = "json|table|wide",
        Recursive = true,
        DefaultValueFactory = _ => "table",
    };

    private readonly Option<string?> _timeout = new("--timeout")
    {
        Description = $"Timeout for each replica, and for repeating a write. Default: {TimeoutVariable}, otherwise {DefaultTimeout}",
        HelpName = "DURATION",
        Recursive = true,
    };

    private readonly Option<string?> _tokenFile = new("--token-file")
    {
        Description = $"File with the API token. Default: {TokenFileVariable}",
        HelpName = "FILE",
        Recursive = true,
    };

    private readonly Option<string?> _ca = new("--ca")
    {
        Description =
            $"Certificate authority (PEM) to verify https servers with. Default: {CaVariable}, otherwise the authorities that this "
            + "machine trusts",
        HelpName = "FILE",
        Recursive = true,
    };

    private readonly Option<string?> _certificate = new("--cert")
    {
        Description = $"Client certificate (PEM) for https servers. Default: {CertificateVariable}",
        HelpName = "FILE",
        Recursive = true,
    };

    private readonly Option<string?> _key = new("--key")
    {
        Description = $"Private key (PEM) of the client certificate. Default: {KeyVariable}",
        HelpName = "FILE",
        Recursive = true,
    };

    public GlobalOptions(GalectlEnvironment environment)
    {
        _environment = environment;
        _output.AcceptOnlyFromAmong("json", "table", "wide");
    }

    public GalectlEnvironment Environment => _environment;

    public IEnumerable<Option> All => [_api, _output, _timeout, _tokenFile, _ca, _certificate, _key];

    /// <summary>Sets the action of a command that uses the API and returns an exit code.</summary>
    public Command Handle(Command command, Func<ApiCall, ParseResult, CancellationToken, Task<int>> run, bool asksOthers = false)
    {
        command.SetAction(async (parsed, cancellation) =>
        {
            using ApiClient client = Client(parsed, asksOthers);
            ApiCall call = new(client, DisplayOf(parsed));
            try
            {
                return await run(call, parsed, cancellation);
            }
            catch (ApiException error) when (error.Problem is { } problem)
            {
                IEnumerable<string> ids = ReplicaMessages.IdsIn(problem.Mentions);
                ReplicaMessages messages = await ReplicaMessages.ReadAsync(call, ids, cancellation);
                throw new ApiException(messages.Prepare(error.Message, problem.Mentions)) { Problem = problem };
            }
        });
        return command;
    }

    /// <summary>Sets the action of a command that only prints a document.</summary>
    public Command Handle(Command command, Func<ApiCall, ParseResult, CancellationToken, Task> run) =>
        Handle(command, async (call, parsed, cancellation) =>
        {
            await run(call, parsed, cancellation);
            return ExitCode.Fine;
        });

    /// <summary>Sets the action of a command that sends one write request, and adds the options of such commands.</summary>
    public Command HandleWrite(Command command, Func<ParseResult, ApiRequest> request, bool isAboutMembers = false)
    {
        WriteOptions write = new(_environment, isAboutMembers);
        write.AddTo(command);
        return Handle(command, (call, parsed, cancellation) => write.SendAsync(call, parsed, request(parsed), cancellation));
    }

    /// <summary>Creates a command that shows a document, by default after a leader has confirmed that it is up to date.</summary>
    /// <param name="name">The name of the command, and the path of the document.</param>
    public Command Show<T>(string name, string description, JsonTypeInfo<T> type, Action<T, ApiCall> view)
        where T : class
    {
        Option<bool> local = LocalRead.Option();
        return Handle(new Command(name, description) { local }, (call, parsed, cancellation) =>
            call.ShowAsync($"{name}{LocalRead.Query(parsed.GetValue(local))}", type, document => view(document, call), cancellation));
    }

    /// <summary>Sets the action of a command that does not contact a replica.</summary>
    public Command HandleLocally(Command command, Func<Display, ParseResult, int> run)
    {
        command.SetAction(parsed => run(DisplayOf(parsed), parsed));
        return command;
    }

    /// <param name="asksOthers">Whether the command also reads from the other members of the cluster.</param>
    public ApiClient Client(ParseResult parsed, bool asksOthers = false)
    {
        (IReadOnlyList<Uri> addresses, TimeSpan timeout) = (Addresses(parsed), TimeoutOf(parsed));
        (string? token, X509Certificate2? authority) = Token(parsed.GetValue(_tokenFile));
        string? localTokens = token is null ? LocalToken.DirectoryOf(Environment.Variable) : null;
        ClusterKey? key = asksOthers && localTokens is not null && LocalToken.Find(localTokens, addresses[0]) is not null
            ? KeyCommand.FindUsual(Environment)
            : null;
        authority ??= key?.Authority;
        SslClientAuthenticationOptions tls = Trust(parsed);
        string? serverName = null;
        if (authority is not null && FileOf(parsed, _ca, CaVariable) is null)
        {
            tls = ClientTls.Trusting([authority], key is null ? "the token, which may be of a former key" : "the cluster key");
            // With a cluster key, neither the clock nor the time zone has to be right.
            tls.CertificateChainPolicy!.VerificationFlags |= X509VerificationFlags.IgnoreNotTimeValid;
            tls.ClientCertificateContext = key is null ? null : SslStreamCertificateContext.Create(key.Issue([]), null, offline: true);
            serverName = KeyNames.ServerName(KeyNames.IdOf(authority.PublicKey));
        }

        return new(addresses, timeout, token, tls, Environment.Time)
        {
            RequiresTls = authority is not null,
            ServerName = serverName,
            LocalTokens = localTokens,
            Delay = Environment.Delay,
            Problems = new ProblemText([.. parsed.CommandResult.Command.Options.Select(option => option.Name)]),
        };
    }

    private SslClientAuthenticationOptions Trust(ParseResult parsed) => ApiTrust.Of(
        FileOf(parsed, _ca, CaVariable), FileOf(parsed, _certificate, CertificateVariable), FileOf(parsed, _key, KeyVariable));

    private string? FileOf(ParseResult parsed, Option<string?> option, string variable) =>
        parsed.GetValue(option) ?? (_environment.Variable(variable) is { Length: > 0 } file ? file : null);

    private IReadOnlyList<Uri> Addresses(ParseResult parsed)
    {
        string[] given = parsed.GetValue(_api) ?? [];
        string? variable = _environment.Variable(ApiAddresses.Variable);
        string fallback = string.IsNullOrWhiteSpace(variable) ? ApiAddresses.Default : variable;
        string[] texts = given.Length > 0 ? given : [fallback];
        string source = given.Length > 0 ? "--api" : ApiAddresses.Variable;
        return ApiAddresses.TryParse(texts, out IReadOnlyList<Uri>? addresses, out string error)
            ? addresses
            : throw new UsageException($"{source}: {error}");
    }

    private TimeSpan TimeoutOf(ParseResult parsed)
    {
        string? given = parsed.GetValue(_timeout), variable = _environment.Variable(TimeoutVariable);
        string timeout = given ?? (string.IsNullOrWhiteSpace(variable) ? DefaultTimeout : variable);
        return DurationArgument.Parse(given is null ? TimeoutVariable : "--timeout", timeout, TimeSpan.FromDays(1));
    }

    public Display DisplayOf(ParseResult parsed) => new(
        parsed.GetValue(_output) switch
        {
            "json" => OutputFormat.Json,
            "wide" => OutputFormat.Wide,
            _ => OutputFormat.Table,
        },
        new TextOutput(_environment.Output, _environment.IsTerminal) { Columns = _environment.Columns },
        new TextOutput(_environment.Error, hasColours: false));

    private (string? Token, X509Certificate2? Authority) Token(string? option)
    {
        string? file = option ?? _environment.Variable(TokenFileVariable);
        if (string.IsNullOrEmpty(file))
        {
            return default;
        }

        try
        {
            string token = ClientToken.Read(file);
            return (token, ClusterToken.AuthorityOf(token, file));
        }
        catch (InvalidDataException e)
        {
            throw new UsageException($"{(option is null ? TokenFileVariable : "--token-file")}: {e.Message}");
        }
    }
}
