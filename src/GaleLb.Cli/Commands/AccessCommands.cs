using System.CommandLine;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Output;
using GaleLb.Platform.Credentials;
using GaleLb.State;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl tokens</c> and <c>galectl security</c>: who may call the cluster.</summary>
internal static class AccessCommands
{
    public static IEnumerable<Command> Create(GlobalOptions globals) =>
    [
        Tokens(globals),
        new Command("security", "End a change to TLS or to another cluster key")
        {
            Post(globals, "finish", "Refuse calls without TLS, or with the former key, from now on"),
            Post(globals, "reopen", "Let accept_plain and former_cluster_key have an effect again"),
        },
    ];

    private static Command Post(GlobalOptions globals, string name, string description) =>
        globals.HandleWrite(new Command(name, description), _ => new ApiRequest(HttpMethod.Post, $"security/{name}"), isAboutMembers: true);

    private static Command Tokens(GlobalOptions globals)
    {
        Argument<string> name = new("NAME") { Description = "Name of the token" };
        Argument<string[]> role = new("ROLE")
        {
            Description = "node, reader, operator, or group:NAME [pools:A,B] [nodes:NETWORK,NETWORK] [allow:local]",
            Arity = ArgumentArity.OneOrMore,
        };
        Command tokens = globals.Show("tokens", "List the tokens of a cluster with a key", CliJson.Default.TokensDocument, Write);
        tokens.Add(globals.Handle(
            new Command("create", "Create a token and print it; it cannot be shown again") { name, role },
            (call, parsed, cancellation) =>
                CreateAsync(call, new(NameIn(parsed), string.Join(' ', parsed.GetRequiredValue(role))), cancellation)));
        tokens.Add(globals.HandleWrite(
            new Command("revoke", "Revoke a token, and end its connections") { name },
            parsed => new ApiRequest(HttpMethod.Delete, $"tokens/{NameIn(parsed)}"), isAboutMembers: true));
        tokens.Add(globals.Handle(
            new Command("local", "Print the token for curl and the dashboard on loopback; it works until the replica restarts"),
            (call, _, _) =>
            {
                call.Output.WriteLine(
                    LocalToken.Find(LocalToken.DirectoryOf(globals.Environment.Variable), call.Api.Addresses[0])
                    ?? throw new ApiException(
                        "no local token: this needs root or the group gale-admin, and a replica that runs here with the same "
                        + "GALE_RUNTIME_DIRECTORY; one with an api_token_file also needs a cluster_key"));
                return Task.CompletedTask;
            }));
        return tokens;

        string NameIn(ParseResult parsed) => NameRules.CheckToken(parsed.GetRequiredValue(name)) is { } wrong
            ? throw new UsageException(wrong)
            : parsed.GetRequiredValue(name);
    }

    /// <summary>Waits for the other replicas, so that the token works there at once.</summary>
    /// <remarks>Each attempt has another secret, and so no idempotency key. The name lets only one of them succeed.</remarks>
    private static async Task CreateAsync(ApiCall call, TokenRequest wanted, CancellationToken cancellation)
    {
        ApiRequest request = ApiRequest.Of(HttpMethod.Post, "tokens?wait=applied&timeout=2s", wanted, CliJson.Default.TokenRequest);
        byte[] body = await call.Api.SendAsync(request with { AwaitsLeader = true, ExtraTime = TimeSpan.FromSeconds(2) }, cancellation);
        string token = ApiClient.Parse(body, CliJson.Default.WriteDocument).Token ?? throw new ApiException("the answer has no token");
        if (call.IsJson)
            call.WriteJson(body);
        else
            call.Output.WriteLine(token);
    }

    private static void Write(TokensDocument all, ApiCall call)
    {
        TextTable table = new("TOKEN", "KEY", "#NODES", "ROLE");
        foreach (TokenDocument token in all.Tokens)
            table.Add(token.Name, token.Key, $"{token.Nodes}", token.Role);
        if (all.Tokens.Count == 0)
            call.Output.WriteLine("no tokens; galectl tokens create makes one");
        else
            table.Write(call.Output);
    }
}
