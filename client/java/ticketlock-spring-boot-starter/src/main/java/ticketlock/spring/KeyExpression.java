package ticketlock.spring;

import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.commons.logging.LogFactory;
import org.springframework.expression.spel.ExpressionState;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.OpPlus;
import org.springframework.expression.spel.standard.SpelExpression;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.expression.spel.support.StandardEvaluationContext;

/**
 * The {@link TicketLock#key} of one method, with its placeholders resolved.
 *
 * <p>An unknown placeholder and a null part get a warning and no error. Every process makes the same name of them, so the lock still
 * excludes, and applications may rely on that, for example with an entity that has no ID yet.
 */
final class KeyExpression {
    /** Finds a string of the expression, or a placeholder outside one. A doubled quote makes two strings of one, which does no harm. */
    private static final Pattern STRING_OR_PLACEHOLDER = Pattern.compile("'[^']*'|\"[^\"]*\"|\\$\\{");

    private final String method;
    private final SpelExpression expression;
    private volatile boolean warnedOfNull;

    KeyExpression(String method, String key, UnaryOperator<String> placeholders) {
        this.method = method;
        expression = new SpelExpressionParser().parseRaw(resolveInStrings(key, placeholders));
    }

    /** A placeholder's value is text, and never becomes part of the expression. */
    private String resolveInStrings(String key, UnaryOperator<String> placeholders) {
        return STRING_OR_PLACEHOLDER.matcher(key).replaceAll(found -> {
            String string = found.group();
            if (string.equals("${")) {
                throw new IllegalArgumentException("its key is an expression, so put a placeholder in quotes, as in '${name}/report'");
            }
            String quote = string.substring(0, 1);
            String text = resolve(string.substring(1, string.length() - 1), placeholders);
            return Matcher.quoteReplacement(quote + text.replace(quote, quote + quote) + quote);
        });
    }

    private String resolve(String text, UnaryOperator<String> placeholders) {
        if (!text.contains("${")) {
            return text;
        }
        String resolved;
        try {
            resolved = placeholders.apply(text);
        } catch (IllegalArgumentException unknownProperty) {
            resolved = null;
        }
        if (resolved == null || resolved.equals(text)) {
            warn("has a placeholder that cannot be resolved, so the lock's name contains " + text + " as it is written");
            return text;
        }
        return resolved;
    }

    SpelNode tree() {
        return expression.getAST();
    }

    Object evaluate(StandardEvaluationContext arguments) {
        arguments.setTypeConverter(LockNames.PARTS);
        Object key = expression.getValue(arguments);
        if (!warnedOfNull && key instanceof String name && name.contains("null") && hasNullPart(tree(), new ExpressionState(arguments))) {
            warnedOfNull = true;
            warn("has a part that is null, so all such calls share a lock with \"null\" in its name; if that is intended, write"
                    + " (#part ?: 'null')");
        }
        return key;
    }

    /** Evaluates the parts again, because Spring 7 turns null into text without asking the converter. */
    private static boolean hasNullPart(SpelNode node, ExpressionState state) {
        if (node instanceof OpPlus && node.getChildCount() == 2) {
            return hasNullPart(node.getChild(0), state) || hasNullPart(node.getChild(1), state);
        }
        return node.getValue(state) == null;
    }

    private void warn(String problem) {
        LogFactory.getLog(TicketLock.class).warn("the key of " + method + " " + problem);
    }
}
