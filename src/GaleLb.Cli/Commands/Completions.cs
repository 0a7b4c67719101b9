using System.CommandLine;
using System.CommandLine.Completions;
using GaleLb.Cli.Api;

namespace GaleLb.Cli.Commands;

/// <summary>Arguments whose values the shell completes with names from the cluster.</summary>
/// <remarks>They need a HelpName. Without it, --help would request the values from the cluster to list them.</remarks>
internal sealed class Completions(GlobalOptions globals)
{
    public Argument<string> Node()
    {
        Argument<string> id = new("NODE") { Description = "The node's name", HelpName = "NODE" };
        id.CompletionSources.Add(context => Names(context, Nodes));
        return id;
    }

    public Argument<string[]> SeveralNodes()
    {
        Argument<string[]> names = new("NODE")
        {
            Description = "The names of the nodes; if one is refused, none changes",
            HelpName = "NODE",
            Arity = ArgumentArity.OneOrMore,
        };
        names.CompletionSources.Add(NodeNames);
        return names;
    }

    public Argument<string> Service()
    {
        Argument<string> name = new("SERVICE") { Description = "The service's name", HelpName = "SERVICE" };
        name.CompletionSources.Add(context => Names(context, Services));
        return name;
    }

    public IEnumerable<CompletionItem> NodeNames(CompletionContext context) => Names(context, Nodes);

    public IEnumerable<CompletionItem> ServiceNames(CompletionContext context) => Names(context, Services);

    public IEnumerable<CompletionItem> PoolNames(CompletionContext context) => Names(context, Pools);

    private static async Task<IEnumerable<string>> Pools(ApiClient api, CancellationToken cancellation) =>
        ApiClient.Parse(await api.GetAsync("pools?consistency=local", cancellation), CliJson.Default.PoolsDocument).Pools
            .Select(p => p.Name);

    private static async Task<IEnumerable<string>> Nodes(ApiClient api, CancellationToken cancellation) =>
        ApiClient.Parse(await api.GetAsync("nodes?consistency=local", cancellation), CliJson.Default.NodesDocument).Nodes.Select(n => n.Id);

    private static async Task<IEnumerable<string>> Services(ApiClient api, CancellationToken cancellation) =>
        ApiClient.Parse(await api.GetAsync("services?consistency=local", cancellation), CliJson.Default.ServicesDocument).Services
            .Select(s => s.Name);

    /// <summary>Returns no completions after an error, because there is no place to show a message.</summary>
    private IEnumerable<CompletionItem> Names(
        CompletionContext context, Func<ApiClient, CancellationToken, Task<IEnumerable<string>>> ask)
    {
        try
        {
            using CancellationTokenSource deadline = new(globals.Environment.CompletionPatience, globals.Environment.Time);
            using ApiClient api = globals.Client(context.ParseResult);
            IEnumerable<string> names = Task.Run(() => ask(api, deadline.Token)).GetAwaiter().GetResult();
            return [.. names.Where(n => n.StartsWith(context.WordToComplete, StringComparison.Ordinal)).Select(n => new CompletionItem(n))];
        }
        catch (Exception e) when (e is ApiException or UsageException or OperationCanceledException)
        {
            return [];
        }
    }
}
