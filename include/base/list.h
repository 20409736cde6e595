/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Intrusive circular doubly linked list with a head node. All operations are O(1). */
#pragma once

#include "base/array.h"

struct list {
	struct list *next;
	struct list *prev;
};

static inline void list_init(struct list *list)
{
	list->next = list;
	list->prev = list;
}

static inline bool list_empty(const struct list *list)
{
	return list->next == list;
}

static inline size_t list_count(const struct list *head)
{
	size_t count = 0;

	for (const struct list *at = head->next; at != head; at = at->next)
		count++;
	return count;
}

static inline void list_insert_between(struct list *node, struct list *prev, struct list *next)
{
	node->prev = prev;
	node->next = next;
	prev->next = node;
	next->prev = node;
}

/** Add @node at the end of the list. */
static inline void list_append(struct list *head, struct list *node)
{
	list_insert_between(node, head->prev, head);
}

/** Add @node at the start of the list. */
static inline void list_prepend(struct list *head, struct list *node)
{
	list_insert_between(node, head, head->next);
}

/** Remove @node from its list. It is then safe to remove it again or to add it to a list. */
static inline void list_remove(struct list *node)
{
	node->prev->next = node->next;
	node->next->prev = node->prev;
	list_init(node);
}

static inline struct list *list_take_first(struct list *head)
{
	struct list *node = head->next;

	list_remove(node);
	return node;
}

/** Move all nodes of @from to the end of @head. */
static inline void list_splice(struct list *head, struct list *from)
{
	if (list_empty(from))
		return;
	from->next->prev = head->prev;
	head->prev->next = from->next;
	from->prev->next = head;
	head->prev = from->prev;
	list_init(from);
}

#define list_entry(node, type, member) container_of(node, type, member)
#define list_first(head, type, member) list_entry((head)->next, type, member)

/** Remove the first entry from the list and return it, or return NULL if the list is empty. */
#define list_pop(head, type, member) \
	(list_empty(head) ? NULL : list_entry(list_take_first(head), type, member))

#define list_for_each(entry, head, member)                                                       \
	for (entry = list_entry((head)->next, typeof(*entry), member); &entry->member != (head); \
	     entry = list_entry(entry->member.next, typeof(*entry), member))

/** Iterate over the entries of a list. The loop body may remove and free the current entry. */
#define list_for_each_safe(entry, after, head, member)                      \
	for (entry = list_entry((head)->next, typeof(*entry), member),      \
	    after = list_entry(entry->member.next, typeof(*entry), member); \
	     &entry->member != (head);                                      \
	     entry = after, after = list_entry(entry->member.next, typeof(*entry), member))
