using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Configuration;
using GaleLb.Platform;
using GaleLb.State.Commands;
using Command = System.CommandLine.Command;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl apply</c>: makes the cluster's services, nodes, pools and health settings those of a file.</summary>
internal static class ApplyCommand
{
    /// <summary>How a replica calls the file in its messages.</summary>
    internal const string BodyName = ProblemDocument.BodyName + ":";

    /// <summary>A replica waits up to 30 s for the checks, and then withdraws the change.</summary>
    private static readonly TimeSpan ChecksTime = TimeSpan.FromSeconds(45);

    private static readonly (Overrides Part, string Help)[] PartsOfForce =
    [
        (Overrides.IgnoreGuards, "Allow fewer nodes than min_routable, and the loss of a service's last node"),
        (Overrides.SkipChecks, "Use a changed check, port or list even if no node passes it"),
        (Overrides.EndConnections, "End the connections of nodes that this change removes or moves; later, use disconnect"),
        (Overrides.Unstage, "Withdraw a staged file"),
    ];

    public static Command Create(GlobalOptions globals)
    {
        Argument<FileInfo?> file = new("FILE")
        {
            Description = "An lb.toml, or only its [node_health], [[services]] and [[nodes]]",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<FileInfo?> named = new("--filename", "-f") { Description = "The same as FILE; - is the standard input", HelpName = "FILE" };
        Option<bool> prune = new("--prune") { Description = "Also remove the services and nodes that commands have added" };
        Option<string?> group = new("--group") { Description = "Replace the services and nodes of this group instead", HelpName = "NAME" };
        Option<bool> require =
            new("--require-checks") { Description = "Fail and withdraw a changed check, port or list that no node passes" };
        Option<bool> exitCode = new("--exit-code")
        {
            Description = $"With --dry-run: exit with {ExitCode.Differs} if definitions, weights, drains or bans differ from the file",
        };
        Option<bool>[] parts = [.. PartsOfForce.Select(one => new Option<bool>(one.Part.Option()) { Description = one.Help })];
        Option<bool>[] flags = [prune, require, .. parts];
        Command command = new("apply", "Make the cluster's services, nodes, pools and health settings those of a file")
        {
            file, named, group, exitCode,
        };
        Array.ForEach(flags, command.Options.Add);
        WriteOptions write = new(globals.Environment) { ExitsOnDifference = exitCode };
        write.AddTo(command);
        WriteOptions.DescribeForce(command, $"All of {string.Join(", ", parts.Select(part => part.Name))}");
        return globals.Handle(command, async (call, parsed, cancellation) =>
        {
            if (parsed.GetValue(require) && parsed.GetValue<bool>(Overrides.SkipChecks.Option()))
                throw new UsageException("--require-checks contradicts --skip-checks; expected only one of the two");
            if (parsed.GetValue(exitCode) && !write.IsDryRun(parsed))
                throw new UsageException("--exit-code only compares the cluster with the file; expected --dry-run with it");
            string resource = parsed.GetValue(group) switch
            {
                null => "config",
                _ when parsed.GetValue(prune) =>
                    throw new UsageException("--prune is not for --group: a group always loses what its file does not have"),
                _ when parsed.GetValue<bool>(Overrides.Unstage.Option()) =>
                    throw new UsageException("--unstage is not for --group: a group has no staged file"),
                string name => GroupsCommand.PathOf(name),
            };
            (string path, byte[] body) = (parsed.GetValue(file)?.ToString(), parsed.GetValue(named)?.ToString()) switch
            {
                (null, "-") => ("standard input", ReadInput(globals.Environment)),
                ({ } given, null) => (given, Read(given)),
                (null, { } given) => (given, Read(given)),
                (null, null) => throw new UsageException("expected one file: FILE before the options, or -f FILE"),
                (var extra, _) => throw new UsageException(
                    $"unexpected \"{extra}\"; expected one file, and no value after an option such as --dry-run"),
            };
            string query = QueryText.Of([.. flags.Select(one => (one.Name[2..].Replace('-', '_'), parsed.GetValue(one) ? "true" : null))]);
            ApiRequest request = new(HttpMethod.Put, resource + query)
            {
                Body = body,
                ContentType = "application/toml",
                BodyName = path,
                ExtraTime = parsed.GetValue(require) ? ChecksTime : TimeSpan.Zero,
            };
            try
            {
                return await write.SendAsync(call, parsed, request, cancellation);
            }
            catch (ApiException e) when (e.Problem?.Detail is { } errors && errors.StartsWith(BodyName, StringComparison.Ordinal))
            {
                throw new UsageException(string.Join('\n', errors.Split('\n').Select(error => Name(error, path))));
            }
        });
    }

    /// <summary>Puts the name of the file into a replica's message about it.</summary>
    internal static string Name(string message, string? path) =>
        path is not null && message.StartsWith(BodyName, StringComparison.Ordinal) ? $"{path}:{message[BodyName.Length..]}" : message;

    /// <summary>A pipe is empty if the program before it has failed. That must not remove all services.</summary>
    private static byte[] ReadInput(GalectlEnvironment environment)
    {
        const int bytesMax = ConfigurationFile.AppliedBytesMax;
        try
        {
            using Stream input = environment.InputBytes();
            byte[] content = LimitedFile.TryRead(input, bytesMax) ?? throw new IOException($"it is larger than {bytesMax >> 20} MiB");
            return content.AsSpan().ContainsAnyExcept(" \t\r\n"u8) ? content : throw new IOException("it is empty");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new UsageException($"standard input: {e.Message}; expected a configuration file");
        }
    }

    /// <summary>The replica checks the content: it knows the keys that the file leaves out.</summary>
    private static byte[] Read(string path) =>
        ConfigurationFile.LoadApplied(path, out byte[] content) is { } unreadable
            ? throw new UsageException(unreadable.ToString())
            : content;
}
