using System.CommandLine;
using GaleLb.Cli.Api;
using GaleLb.Configuration;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl apply</c>: makes the cluster's services, nodes, pools and health settings those of a file.</summary>
internal static class ApplyCommand
{
    /// <summary>How a replica calls the file in its messages.</summary>
    internal const string BodyName = "body:";

    /// <summary>A replica waits up to 30 s for the checks, and then withdraws the change.</summary>
    private static readonly TimeSpan ChecksTime = TimeSpan.FromSeconds(45);

    public static Command Create(GlobalOptions globals)
    {
        Argument<FileInfo> file = new("FILE") { Description = "An lb.toml, or only its [node_health], [[services]] and [[nodes]]" };
        Option<bool> prune = new("--prune") { Description = "Also remove the services and nodes that commands have added" };
        Option<string?> group = new("--group") { Description = "Replace the services and nodes of this group instead", HelpName = "NAME" };
        Option<bool> require = new("--require-checks") { Description = "Fail and withdraw a changed check or port that no node passes" };
        Command command = new("apply", "Make the cluster's services, nodes, pools and health settings those of a file")
        {
            file, prune, group, require,
        };
        WriteOptions write = new(globals.Environment);
        write.AddTo(command);
        return globals.Handle(command, async (call, parsed, cancellation) =>
        {
            string path = parsed.GetRequiredValue(file).ToString();
            string resource = (parsed.GetValue(group), parsed.GetValue(prune)) switch
            {
                (null, var prunes) => prunes ? "config?prune=true" : "config",
                ({ } name, false) => GroupsCommand.PathOf(name),
                _ => throw new UsageException("--prune is not for --group: a group always loses what its file does not have"),
            };
            ApiRequest request = new(HttpMethod.Put, resource)
            {
                Body = Read(path),
                ContentType = "application/toml",
                BodyName = path,
            };
            if (parsed.GetValue(require))
            {
                char separator = parsed.GetValue(prune) ? '&' : '?';
                request = request with { Path = $"{resource}{separator}require_checks=true", ExtraTime = ChecksTime };
            }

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

    /// <summary>The replica checks the content: it knows the keys that the file leaves out.</summary>
    private static byte[] Read(string path) =>
        ConfigurationFile.LoadApplied(path, out byte[] content) is { } unreadable
            ? throw new UsageException(unreadable.ToString())
            : content;
}
