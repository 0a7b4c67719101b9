using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Platform.Credentials;

namespace GaleLb.Cli.Setup;

/// <summary>The replica through which this machine joins. It gets the token only after TLS has shown that it has the token's key.</summary>
internal sealed class InvitingMember : IDisposable
{
    private const string Path = "cluster/join";

    /// <summary>A member catches up, and then commits an entry.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(15);

    private readonly ApiClient _api;

    private InvitingMember(IPEndPoint member, string token, X509Certificate2 authority, TimeProvider time)
    {
        (Ip, KeyId) = (member.Address, KeyNames.IdOf(authority.PublicKey));
        SslClientAuthenticationOptions tls = ClientTls.Trusting([authority], "the token, which may be of another cluster");
        // A new machine may have any date.
        tls.CertificateChainPolicy!.VerificationFlags |= X509VerificationFlags.IgnoreNotTimeValid;
        _api = new([new Uri($"https://{member}")], Timeout, token, tls, time) { ServerName = KeyNames.ServerName(KeyId) };
    }

    public IPAddress Ip { get; }

    public string KeyId { get; }

    /// <param name="token">With "-", the first line of the input has it, also as the last word of what galectl invite prints.</param>
    public static async Task<InvitingMember> OpenAsync(
        GalectlEnvironment environment, string member, string token, CancellationToken cancellation)
    {
        // The token may stand in the place of the address, so neither is quoted.
        if (!IPEndPoint.TryParse(member, out IPEndPoint? at))
            throw new UsageException("MEMBER is not an IP address; expected a value like 10.0.0.1, and then the token");
        if (token == "-")
        {
            string? line = await Task.Run(environment.Input().ReadLine, cancellation).WaitAsync(cancellation);
            token = line?.Trim().Split(' ')[^1] ?? "";
        }

        return new(new(at.Address, at.Port == 0 ? JoinCommand.UsualApiPort : at.Port), token, AuthorityOf(token), environment.Time);
    }

    /// <summary>Asks what would happen. The token stays valid.</summary>
    public Task<JoinDocument> PlanAsync(JoinRequest request, CancellationToken cancellation) =>
        SendAsync($"{Path}?dry_run=true", request, "Nothing has changed.", cancellation);

    public async Task<JoinDocument> SpendAsync(JoinRequest request, CancellationToken cancellation)
    {
        const string Doubt = "This machine is unchanged. Repeat the command; if the token is spent, galectl invite makes a new one.";
        JoinDocument answer = await SendAsync(Path, request, Doubt, cancellation);
        return answer.Key is null ? throw new ApiException($"the answer has no key. {Doubt}") : answer;
    }

    public void Dispose() => _api.Dispose();

    private static X509Certificate2 AuthorityOf(string token)
    {
        UsageException damaged = new("TOKEN is missing, incomplete or damaged; expected the whole last word that galectl invite prints");
        try
        {
            return (ClientToken.IsValid(token) ? ClusterToken.AuthorityOf(token, "TOKEN") : null) ?? throw damaged;
        }
        catch (InvalidDataException)
        {
            throw damaged;
        }
    }

    /// <param name="withoutAnswer">Ends the message if the member neither accepts nor refuses.</param>
    private async Task<JoinDocument> SendAsync(string path, JoinRequest body, string withoutAnswer, CancellationToken cancellation)
    {
        ApiRequest request = ApiRequest.Of(HttpMethod.Post, path, body, CliJson.Default.JoinRequest) with { Address = _api.Addresses[0] };
        try
        {
            return ApiClient.Parse(await _api.SendAsync(request, cancellation), CliJson.Default.JoinDocument);
        }
        catch (ApiException error) when (error.Problem is null)
        {
            throw new ApiException(
                $"{_api.Addresses[0].Authority}: {error.Message}\nExpected a member with a leader, whose firewall admits that TCP port. "
                + withoutAnswer);
        }
    }
}
