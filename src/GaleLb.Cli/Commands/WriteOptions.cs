using System.CommandLine;
using System.Globalization;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Configuration;
using GaleLb.Platform;
using GaleLb.State.Commands;
using Command = System.CommandLine.Command;

namespace GaleLb.Cli.Commands;

/// <summary>The options of all write commands. Sends the request and prints the result.</summary>
internal sealed class WriteOptions
{
    /// <summary>The help of --force for commands that can change a check or port.</summary>
    public const string ForcesChecks = "Use a changed check, port or list even if no node passes it, and also change what a group owns";

    /// <summary>What a replica may need to read a large file.</summary>
    private static readonly TimeSpan TimePerMiB = TimeSpan.FromSeconds(5);

    private readonly GalectlEnvironment _environment;
    private readonly bool _isAboutMembers;
    private readonly Option<bool> _force = new("--force") { Description = "Do it despite a refusal that names this option" };

    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Show what would change without changing it" };

    private readonly Option<string?> _wait = new("--wait")
    {
        Description =
            "Wait until the change is in the kernel of every replica (default: 5s); fails if one does not apply it in time or cannot be "
            + "reached",
        HelpName = "DURATION",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<ulong?> _ifMatch = new("--if-match")
    {
        Description = "Only if the resource was last changed at this index",
        HelpName = "INDEX",
    };

    private readonly Option<string?> _idempotencyKey = new("--idempotency-key")
    {
        Description = "Key of the first attempt when repeating a request, so that it is carried out only once",
        HelpName = "KEY",
    };

    /// <param name="isAboutMembers">True for requests about members. They do not support --if-match, because members have no index.</param>
    public WriteOptions(GalectlEnvironment environment, bool isAboutMembers = false)
    {
        _environment = environment;
        _isAboutMembers = isAboutMembers;
        _idempotencyKey.Validators.Add(result =>
        {
            // The key is sent as an HTTP header, which can only contain these characters.
            if (result.Tokens.Any(t => t.Value.Length == 0 || t.Value.Any(c => c is < ' ' or > '~')))
            {
                result.AddError("--idempotency-key: expected printable ASCII characters");
            }
        });
    }

    /// <summary>The option with which a dry run tells by its exit code whether anything differs; null if the command has none.</summary>
    public Option<bool>? ExitsOnDifference { get; init; }

    /// <summary>Adds these options to a command.</summary>
    public void AddTo(Command command)
    {
        foreach (Option option in new Option[] { _force, _dryRun, _wait, _ifMatch, _idempotencyKey })
        {
            if (option != _ifMatch || !_isAboutMembers)
            {
                command.Options.Add(option);
            }
        }
    }

    /// <summary>Describes --force for a command in which it has another effect than usual.</summary>
    public static Command DescribeForce(Command command, string help)
    {
        command.Options.Single(option => option.Name == "--force").Description = help;
        return command;
    }

    public bool IsForced(ParseResult parsed) => parsed.GetValue(_force);

    public bool IsDryRun(ParseResult parsed) => parsed.GetValue(_dryRun);

    public bool HasIfMatch(ParseResult parsed) => parsed.GetValue(_ifMatch) is not null;

    /// <summary>Returns the key for one of several requests of a command; null if the user has not set a key.</summary>
    public string? KeyOf(ParseResult parsed, string part) => parsed.GetValue(_idempotencyKey) is { } key ? $"{key}-{part}" : null;

    /// <summary>
    /// Sends a write request and prints the result. The index and key of the request are defaults for options that the user has not set.
    /// </summary>
    public async Task<int> SendAsync(ApiCall call, ParseResult parsed, ApiRequest request, CancellationToken cancellation)
    {
        TimeSpan? wait = Wait(parsed);
        bool isDryRun = IsDryRun(parsed);
        string[] query =
        [
            .. isDryRun ? ["dry_run=true"] : Array.Empty<string>(),
            .. IsForced(parsed) ? ["force=true"] : Array.Empty<string>(),
            .. wait is { } time ? [$"wait=applied&timeout={DurationText.Format(time)}"] : Array.Empty<string>(),
        ];
        char separator = request.Path.Contains('?', StringComparison.Ordinal) ? '&' : '?';
        byte[] body = await call.Api.SendAsync(
            request with
            {
                Path = query.Length == 0 ? request.Path : $"{request.Path}{separator}{string.Join('&', query)}",
                IfMatch = (_isAboutMembers ? null : parsed.GetValue(_ifMatch)?.ToString(CultureInfo.InvariantCulture)) ?? request.IfMatch,
                IdempotencyKey = request.IdempotencyKey ?? parsed.GetValue(_idempotencyKey) ?? _environment.NewKey(),
                IsDryRun = isDryRun,
                ExtraTime = request.ExtraTime + (wait ?? TimeSpan.Zero) + (TimePerMiB * ((request.Body?.Length ?? 0) >> 20)),
            },
            cancellation);
        WriteDocument answer = ApiClient.Parse(body, CliJson.Default.WriteDocument);
        if (answer.Detail is { } detail)
        {
            ReplicaMessages messages = await ReplicaMessages.ReadAsync(call, ReplicaMessages.IdsIn(answer.Mentions), cancellation);
            answer.Detail = messages.Prepare(detail, answer.Mentions);
        }

        if (isDryRun)
        {
            ChangesDocument? report = ShowDryRun(call, request, body, answer);
            bool compares = ExitsOnDifference is { } flag && parsed.GetValue(flag);
            return compares && ExitCodeOf(report) == ExitCode.Fine ? Compare(report) : ExitCodeOf(report);
        }

        if (call.IsJson)
        {
            call.WriteJson(body);
        }
        else
        {
            Write(answer.Report, request, call);
            Write(answer, WriteSummary.Of(request), call.Output);
            string option = parsed.CommandResult.Command.Name == "apply" ? Overrides.SkipChecks.Option() : _force.Name;
            if (answer.Pending is [_, ..])
                call.Output.WriteLine($"{option} would use the change even if no node passes", Tone.Faint);
        }

        return wait is not null && answer.Missing is { Count: > 0 } ? ExitCode.Failed : ExitCodeOf(answer.Report);
    }

    private static int ExitCodeOf(ChangesDocument? report) => report is { Rejected.Count: > 0 } ? ExitCode.Failed : ExitCode.Fine;

    private static int Compare(ChangesDocument? report) =>
        report is { Changes.Count: > 0 } or { Overrides.Count: > 0 } ? ExitCode.Differs : ExitCode.Fine;

    private static void Write(ChangesDocument? report, ApiRequest request, ApiCall call)
    {
        foreach (string warning in report?.Warnings ?? [])
        {
            call.Error.WriteLine($"warning: {ApplyCommand.Name(warning, request.BodyName)}");
        }

        foreach (ChangeDocument change in report?.Changes ?? [])
        {
            call.Output.WriteLine(change.Summary, change.Action == "removed" ? Tone.Attention : Tone.Plain);
        }

        foreach (string note in report?.Notes ?? [])
        {
            call.Output.WriteLine(note, Tone.Attention);
        }

        foreach (OverrideDocument kept in report?.Overrides ?? [])
        {
            call.Output.WriteLine(kept.Summary, Tone.Attention);
        }

        if (report is { NeedsRestart.Count: > 0 })
        {
            call.Output.WriteLine($"needs a restart: {string.Join(", ", report.NeedsRestart)}", Tone.Attention);
            call.Output.WriteLine(
                "the answering replica runs with other values; unless these are meant for another replica, "
                + ReplicaAdvice.Here.EditAndRestart);
        }

        foreach (RejectionDocument rejection in report?.Rejected ?? [])
        {
            call.Error.WriteLine($"rejected: {rejection.Field}: {rejection.Detail}");
        }
    }

    private static ChangesDocument? ShowDryRun(ApiCall call, ApiRequest request, byte[] body, WriteDocument answer)
    {
        DryRunDocument preview = ApiClient.Parse(body, CliJson.Default.DryRunDocument);
        if (call.IsJson)
        {
            call.WriteJson(body);
            return preview.Report;
        }

        Write(preview.Report, request, call);
        call.Output.WriteLine($"the request would succeed{DetailOf(answer)}");
        foreach (ImpactDocument impact in preview.Services)
        {
            call.Output.WriteLine(impact.Summary);
        }

        foreach (EndingDocument ending in preview.Report?.Ending ?? [])
        {
            string count = ending.Uncounted == true ? "not counted with L2 and L3" : $"{ending.Connections} on this replica";
            call.Output.WriteLine($"connections of service {ending.Service} to node {ending.Node} would end: {count}", Tone.Attention);
        }

        return preview.Report;
    }

    private static string DetailOf(WriteDocument answer) => answer switch
    {
        { NoEffect: true, Report.NeedsRestart.Count: > 0 } => ": only keys that need a restart differ",
        { Detail.Length: > 0 } => $": {answer.Detail}",
        _ => "",
    };

    private TimeSpan? Wait(ParseResult parsed) => parsed.GetResult(_wait) is null
        ? null
        : DurationArgument.Parse("--wait", parsed.GetValue(_wait) ?? "5s", TimeSpan.FromHours(1));

    private static void Write(WriteDocument answer, string? summary, TextOutput output)
    {
        string done = summary is null || answer.NoEffect == true ? "" : $"{summary}; ";
        output.WriteLine($"{done}{Quantity.OrDash(answer.Outcome)} at index {answer.Index}{DetailOf(answer)}");
        foreach (string pending in answer.Pending ?? [])
        {
            output.WriteLine(pending, Tone.Attention);
        }

        if (answer.AppliedOn is { Count: > 0 } applied)
        {
            output.WriteLine($"applied on {string.Join(", ", applied.ByAddress(address => address))}", Tone.Good);
        }

        if (answer.Missing is { Count: > 0 } missing)
        {
            output.WriteLine($"not yet applied on {string.Join(", ", missing.ByAddress(address => address))}", Tone.Bad);
        }
    }
}
