using System.Net;
using Microsoft.AspNetCore.Server.Kestrel;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace GaleLb.Rpc.Server;

/// <summary>Lets Kestrel listen on addresses that can change. It supports that only for those of its configuration.</summary>
public static class KestrelListening
{
    /// <summary>Called once for each server.</summary>
    /// <param name="configure">Called for each address.</param>
    public static void Listen(this KestrelServerOptions kestrel, ListenAddresses addresses, Action<ListenOptions> configure)
    {
        foreach (IPEndPoint endPoint in addresses)
            kestrel.Listen(endPoint, configure);
        if (!addresses.CanChange)
            return;
        // An address can expire between the moment when it was read and this one.
        kestrel.ApplicationServices.GetRequiredService<IOptions<SocketTransportOptions>>().Value.CreateBoundListenSocket =
            ListenSocket.Bind;
        LaterEndPoints later = new();
        KestrelConfigurationLoader loader = kestrel.Configure(new ConfigurationBuilder().Add(later).Build(), reloadOnChange: true);
        IHostApplicationLifetime host = kestrel.ApplicationServices.GetRequiredService<IHostApplicationLifetime>();
        host.ApplicationStarted.Register(() => addresses.Follow(endPoint =>
        {
            string name = $"later-{addresses.Count}";
            loader.Endpoint(name, added => configure(added.ListenOptions));
            later.Add(name, endPoint);
        }));
        host.ApplicationStopping.Register(addresses.Unfollow);
    }

    private sealed class LaterEndPoints : ConfigurationProvider, IConfigurationSource
    {
        public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

        public void Add(string name, IPEndPoint endPoint)
        {
            Set($"Endpoints:{name}:Url", $"http://{endPoint}");
            OnReload();
        }
    }
}
