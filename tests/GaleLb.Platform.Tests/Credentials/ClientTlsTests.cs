using System.Net.Security;
using System.Security.Authentication;
using GaleLb.Platform.Credentials;

namespace GaleLb.Platform.Tests.Credentials;

public sealed class ClientTlsTests
{
    [Fact]
    public void Trusting_ServerWithoutACertificate_IsRefused()
    {
        SslClientAuthenticationOptions tls = ClientTls.Trusting([TestAuthority.Root], "ca.crt");

        tls.Invoking(t => t.RemoteCertificateValidationCallback!(this, null, null, SslPolicyErrors.RemoteCertificateNotAvailable))
            .Should().Throw<AuthenticationException>().WithMessage("the server sent no certificate");
    }
}
