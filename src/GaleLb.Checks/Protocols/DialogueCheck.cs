using System.Collections.Immutable;
using System.Text;
using GaleLb.State.Services;

namespace GaleLb.Checks.Protocols;

/// <summary>Sends and expects texts or bytes, by TCP, TLS or UDP.</summary>
internal static class DialogueCheck
{
    public static async Task<CheckResult> RunAsync(CheckTarget target, Credentials credentials, CheckConnection connection)
    {
        ImmutableArray<CheckStep> steps = StepsOf(target.Check);
        connection.Text.Hide(credentials.Password);
        foreach (string secret in steps.Where(step => step.Kind == CheckStepKind.Send).SelectMany(s => InlineSecrets.InCommands(s.Text)))
            connection.Text.Hide(secret);
        // A server cannot answer before it knows of this socket.
        if (connection.IsUdp && steps is not [{ Sends: true }, ..])
            await connection.SendAsync(ReadOnlyMemory<byte>.Empty);
        for (int i = 0; i < steps.Length; i++)
        {
            CheckStep step = steps[i];
            byte[] bytes = BytesOf(step, credentials);
            if (step.Sends)
            {
                // What has arrived so far is no answer to this.
                connection.Consume(connection.Received.Length);
                await connection.SendAsync(bytes);
            }
            else if (!await ExpectAsync(connection, bytes))
            {
                return Mismatch(target, connection, step, target.Check.Steps.IsEmpty ? "" : $" in step {i + 1}");
            }
        }

        if (steps.Any(step => !step.Sends))
            return CheckResult.Passed;
        // A closed UDP port is reported by ICMP. With TLS 1.3, a server rejects a client only after the handshake.
        if (connection.IsUdp)
            await connection.ReceiveAsync();
        else if (target.Check.UsesTls)
            await connection.AwaitAlertAsync();
        return CheckResult.Passed;
    }

    private static ImmutableArray<CheckStep> StepsOf(ServiceCheck check)
    {
        CheckStep[] single = [new(CheckStepKind.Send, check.Send), new(CheckStepKind.Expect, check.Expect)];
        return check.Steps.IsEmpty ? [.. single.Where(step => step.Text.Length > 0)] : check.Steps;
    }

    /// <summary>Waits for these bytes. The next step sees only what follows them.</summary>
    private static async Task<bool> ExpectAsync(CheckConnection connection, byte[] expected)
    {
        int at;
        while ((at = connection.Received.IndexOf(expected)) < 0)
        {
            if (!await connection.ReceiveAsync())
                return false;
        }

        connection.Consume(at + expected.Length);
        return true;
    }

    private static CheckResult Mismatch(CheckTarget target, CheckConnection connection, CheckStep step, string position)
    {
        string expected = step.IsHex
            ? $"{AnswerText.Quote(step.Text)} (hexadecimal) was expected{position}"
            : $"{AnswerText.Quote(step.Text)} was expected{position}";
        bool isEmpty = connection.Received.TrimStart("\r\n"u8).IsEmpty;
        if (connection.HasTimedOut && isEmpty)
        {
            CheckResult late = CheckResult.Late(target.EndPoint, connection.IsUdp);
            return late with { Detail = $"{late.Detail}; {expected}" };
        }

        string answer = step.IsHex ? connection.Text.Hex(connection.Received) : connection.Text.Quote(connection.Received);
        return new CheckResult(CheckOutcome.Failed, $"{target.EndPoint} answered {answer}; {expected}")
        {
            Login = DatabaseAnswers.OfDialogue(step.Text, connection.Received),
            HasOtherAnswer = !isEmpty && !DatabaseAnswers.HasRedisError(connection.Received),
        };
    }

    private static byte[] BytesOf(CheckStep step, Credentials credentials)
    {
        if (step.IsHex)
            return Convert.FromHexString(step.Text.Replace(" ", "", StringComparison.Ordinal));
        return Encoding.UTF8.GetBytes(step.Sends ? credentials.Fill(step.Text) : step.Text);
    }
}
