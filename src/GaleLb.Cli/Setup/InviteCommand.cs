using System.CommandLine;
using System.Net;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Nodes;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Cli.Commands;
using GaleLb.Configuration;
using GaleLb.Configuration.Writing;
using GaleLb.Platform.Credentials;
using GaleLb.State.Access;

namespace GaleLb.Cli.Setup;

/// <summary><c>galectl invite</c>: creates the token with which one machine joins.</summary>
internal static class InviteCommand
{
    public const string UsualValidity = "1h";

    public static Command Create(GlobalOptions globals)
    {
        Option<string> expires = new("--expires")
        {
            Description = "Time for which the token works, at most 168h",
            HelpName = "DURATION",
            DefaultValueFactory = _ => UsualValidity,
        };
        Option<string?> keyFile = new("--cluster-key") { Description = $"The key (default: {MachineFile.KeyPath})", HelpName = "FILE" };
        Command command = new("invite", "Print the command with which one further machine joins") { expires, keyFile };
        return globals.Handle(command, async (call, parsed, cancellation) =>
        {
            TimeSpan validity = DurationArgument.Parse(
                expires.Name, parsed.GetRequiredValue(expires), TimeSpan.FromMilliseconds(TokenExpiry.ValidityMaxMs));
            ClusterKey key = ReadKey(parsed.GetValue(keyFile) ?? globals.Environment.Machine.Root + MachineFile.KeyPath);
            string member = await FindMemberAsync(call.Api, cancellation);
            string token = await CreateTokenAsync(call.Api, key, DurationText.Format(validity), awaitsLeader: true, cancellation);
            JsonObject answer = new() { ["member"] = member, ["token"] = token };
            if (call.IsJson)
                call.WriteJson(JsonSerializer.SerializeToUtf8Bytes(answer, CliJson.Default.JsonObject));
            else
                call.Output.WriteLine($"galectl join {member} {token}");
        });
    }

    /// <summary>Makes a token with the key, and gives the cluster only its digest.</summary>
    public static async Task<string> CreateTokenAsync(
        ApiClient api, ClusterKey key, string validity, bool awaitsLeader, CancellationToken cancellation)
    {
        string name = $"join-{RandomNumberGenerator.GetHexString(8, lowercase: true)}", token = ClusterToken.Create(name, key.Authority);
        JoinTokenRequest wanted = new(name, key.Id, key.DigestOf(TokenRecord.JoinRole, token), validity);
        ApiRequest request =
            ApiRequest.Of(HttpMethod.Post, "cluster/invitations?wait=applied&timeout=2s", wanted, CliJson.Default.JoinTokenRequest);
        await api.SendAsync(request with { AwaitsLeader = awaitsLeader, ExtraTime = TimeSpan.FromSeconds(2) }, cancellation);
        return token;
    }

    /// <summary>Returns how galectl join names the REST API of a member.</summary>
    public static string NameOf(IPEndPoint api) => api.Port == JoinCommand.UsualApiPort ? $"{api.Address}" : $"{api}";

    private static ClusterKey ReadKey(string path)
    {
        try
        {
            return ClusterKey.Read(path);
        }
        catch (InvalidDataException error)
        {
            string cause = error.InnerException is IOException or UnauthorizedAccessException ? $"{path} cannot be read" : error.Message;
            throw new ApiException($"a token brings the cluster key, so this needs that key; run it as root on a replica ({cause})");
        }
    }

    private static async Task<string> FindMemberAsync(ApiClient api, CancellationToken cancellation)
    {
        string self = ApiClient.Parse(await api.GetAsync("status", cancellation), CliJson.Default.StatusDocument).Replica.Id;
        ClusterDocument cluster = ApiClient.Parse(await api.GetAsync("cluster", cancellation), CliJson.Default.ClusterDocument);
        return IPEndPoint.TryParse(cluster.Members.FirstOrDefault(member => member.Id == self)?.ApiAddress ?? "", out IPEndPoint? at)
            ? NameOf(at)
            : throw new ApiException("this replica is no member of a cluster yet; run the command on a member");
    }
}
